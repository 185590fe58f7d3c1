// Repeatedly kills a follower that needs a snapshot while it receives the database, records the
// snapshot or builds its store. Other rounds kill the sender during the transfer. A restarted
// follower must hold a prefix of the leader's history and catch up. All members must then hold the
// same data, and none may keep files from interrupted transfers or stores.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <thread>

#include "tests/e2e/client.h"
#include "tests/e2e/cluster.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/halting_disk.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e::snapshot_crash {
namespace {

const int kKills = Rounds(50);
const int kSenderKills = Rounds(10);  // In addition to kKills.
constexpr int kSenderKillEvery = 6;
const int kMaxRounds = 3 * (kKills + kSenderKills);
constexpr int kMinOfAKind = 3;
// A few megabytes, so that the transfer has several chunks.
constexpr uint64_t kKeys = 1000;
constexpr size_t kValueBytes = 4096;
constexpr uint64_t kTxnKeys = 100;
// A follower that misses this many transactions needs a snapshot. The leader truncates its Raft log
// 100 entries at a time.
constexpr int kMissedTxns = 160;
constexpr int kWriters = 8;

// The parameter is --snapshot-send-format.
class SnapshotCrashTest : public ::testing::TestWithParam<std::string> {
 protected:
  SnapshotCrashTest() {
    cluster_.Start();
    for (size_t i = 0; i < cluster_.size(); ++i) Connect(i);
    leader_ = FindLeader();
    for (uint64_t key = 0; key < kKeys; key += kTxnKeys) Write(SomeKeys(&random_, key, kTxnKeys));
  }

  void Connect(size_t i) {
    clients_[i] = ConnectWhenReady(cluster_.endpoint(i));
    ASSERT_NE(clients_[i], nullptr) << cluster_.member(i).output();
  }
  size_t FindLeader() {
    size_t leader = 0;
    EXPECT_TRUE(Comes([&] {
      for (leader = 0; leader < cluster_.size(); ++leader) {
        const auto status = clients_[leader]->Status();
        if (status && status->leader() == status->header().member_id()) return true;
      }
      return false;
    })) << "nobody leads";
    return leader;
  }

  void Write(const Changes& changes) {
    const std::optional<int64_t> revision = clients_[leader_]->Write(changes);
    ASSERT_TRUE(revision) << cluster_.member(leader_).output();
    current_ = *revision;
  }
  static Changes SomeKeys(std::mt19937_64* random, uint64_t first, uint64_t count) {
    Changes changes;
    for (uint64_t i = first; i < first + count; ++i) {
      changes["key/" + std::to_string(i % kKeys)] = {.value = RandomBytes(random, kValueBytes)};
    }
    return changes;
  }
  // Writes puts and some deletions while the victim is down.
  void WriteMissed() {
    std::vector<std::thread> writers;
    for (int i = 0; i < kWriters; ++i) {
      writers.emplace_back([this, seed = random_()] { WriteSome(seed); });
    }
    for (std::thread& writer : writers) writer.join();
    Write(SomeKeys(&random_, random_(), 1));  // the last revision
  }
  void WriteSome(uint64_t seed) {
    std::mt19937_64 random(seed);
    for (int i = 0; i < kMissedTxns / kWriters; ++i) {
      Changes changes = SomeKeys(&random, random(), 1);
      if (random() % 10 == 0) changes.begin()->second = {.value = "", .deleted = true};
      EXPECT_TRUE(clients_.at(leader_)->Write(changes));
    }
  }

  // A leader keeps its whole Raft log for 30 s after sending a snapshot. Each round therefore uses
  // a different leader, which has restarted since it last led.
  void ChangeLeader() {
    const size_t former = FindLeader();
    clients_.erase(former);  // An idle client would not read the GOAWAY for seconds.
    cluster_.member(former).Signal(SIGTERM);
    cluster_.member(former).Wait();
    cluster_.StartMember(former, "existing");
    Connect(former);
    leader_ = FindLeader();
  }

  // Returns the operation before which the victim was killed, or nullopt if it finished first.
  std::optional<std::string> KillReceiver(size_t victim) {
    HaltingDisk* const disks[] = {&transfer_disk_, &record_disk_, &whole_disk_};
    HaltingDisk& disk = *disks[TotalKills() % 3];
    StartArmed(victim, &disk);
    Process& process = cluster_.member(victim);
    auto halted = disk.Await(process, "removed the previous RocksDB backend");
    process.Signal(SIGKILL);
    process.Wait();
    return halted;
  }
  // Returns true if the sender was killed during the transfer.
  bool KillSender(size_t victim) {
    StartArmed(victim, &transfer_disk_);
    Process& process = cluster_.member(victim);
    const bool halted = transfer_disk_.Await(process, "applied snapshot").has_value();
    const size_t sender = leader_;
    cluster_.member(sender).Signal(SIGKILL);
    cluster_.member(sender).Wait();
    process.Signal(SIGCONT);
    cluster_.StartMember(sender, "existing");
    Connect(sender);
    return halted;
  }
  void StartArmed(size_t victim, HaltingDisk* disk) {
    disk->Arm(&random_);
    armed_ = victim;
    cluster_.StartMember(victim, "existing");
    armed_.reset();
  }

  // The victim may have advanced since it was killed, but its history must match the leader's.
  void ExpectPrefix(size_t victim) {
    const auto hash = clients_[victim]->HashKv(0);
    ASSERT_TRUE(hash);
    const auto expected = clients_[leader_]->HashKv(hash->hash_revision());
    ASSERT_TRUE(expected);
    EXPECT_EQ(hash->hash(), expected->hash()) << "at revision " << hash->hash_revision();
    EXPECT_EQ(hash->compact_revision(), expected->compact_revision());
  }
  void ExpectAllEqual() {
    for (auto& [i, client] : clients_) {
      ASSERT_TRUE(Comes([&, c = client.get()] {
        const auto keys = c->HashKv(0);
        return keys && keys->hash_revision() >= current_;
      })) << cluster_.member(i).output();
      if (i == leader_) continue;
      EXPECT_THAT(Differences(*client, *clients_[leader_], {current_}), ::testing::IsEmpty());
    }
  }
  void ExpectNoLeftovers(size_t victim) {
    const std::string dir = cluster_.data_dir(victim);
    EXPECT_TRUE(Comes([&] { return Leftovers(dir).empty(); }))
        << ::testing::PrintToString(Leftovers(dir));
  }
  // Keeps the database small. Later comparisons use only newer revisions.
  void CompactAll() {
    EXPECT_TRUE(clients_[leader_]->Compact(current_ - 1, /*physical=*/false).ok());
    for (auto& [i, client] : clients_) {
      EXPECT_TRUE(Comes([&, c = client.get()] { return c->IsCompacted(current_ - 2); }));
    }
  }

  void Round(bool kill_sender) {
    ChangeLeader();
    if (HasFailure()) return;
    const size_t victim = (leader_ + 1 + random_() % 2) % cluster_.size();
    cluster_.member(victim).Signal(SIGKILL);
    cluster_.member(victim).Wait();
    WriteMissed();
    if (HasFailure()) return;
    if (kill_sender) {
      sender_kills_ += KillSender(victim) ? 1 : 0;
    } else {
      if (const auto halted = KillReceiver(victim)) ++kills_[KindOf(*halted)];
      cluster_.StartMember(victim, "existing");
    }
    Connect(victim);
    leader_ = FindLeader();
    if (HasFailure()) return;
    ExpectPrefix(victim);
    ExpectAllEqual();
    ExpectNoLeftovers(victim);
    if (!HasFailure()) CompactAll();
  }

  static std::string KindOf(const std::string& halted) {
    const auto has = [&](const char* text) { return halted.find(text) != std::string::npos; };
    if (has("/snap/tmp.") || has("/wal/") || halted.ends_with(".snap")) return "record";
    if (has("/snap/tmp") || has(".snap.db") || has("/checkpoint.tmp")) return "receive";
    if (has("/snap")) return "record";
    return "install";
  }
  int TotalKills() const {
    int total = 0;
    for (const auto& [kind, count] : kills_) total += count;
    return total;
  }

  ScratchDir dir_;
  std::mt19937_64 random_ = SeededRandom();
  // The temporary files that receive a snapshot.
  const std::string transfers_ =
      GetParam() == "bbolt" ? "*/member/snap/tmp[0-9]*" : "*/member/checkpoint.tmp/*";
  HaltingDisk transfer_disk_{dir_.path() + "/halt", transfers_};
  HaltingDisk record_disk_{dir_.path() + "/halt", "*/member/snap/*.snap*", transfers_};
  HaltingDisk whole_disk_{dir_.path() + "/halt", "*/member/*", transfers_};
  std::optional<size_t> armed_;
  Cluster cluster_{{.dir = dir_.path(),
                    .extra_args = {"--snapshot-count=20", "--snapshot-catchup-entries=5",
                                   "--snapshot-send-format=" + GetParam()},
                    .env = [this](size_t i) {
                      return i == armed_ ? whole_disk_.env() : std::vector<std::string>();
                    }}};
  std::map<size_t, std::unique_ptr<Client>> clients_;
  size_t leader_ = 0;
  int64_t current_ = 0;
  std::map<std::string, int> kills_;  // Kills of receivers, by phase.
  int sender_kills_ = 0;
};

TEST_P(SnapshotCrashTest, SurvivesKillsOfReceiversAndSenders) {
  int round = 0;
  while ((TotalKills() < kKills || sender_kills_ < kSenderKills) && round < kMaxRounds &&
         !HasFailure()) {
    SCOPED_TRACE("round " + std::to_string(++round));
    Round(TotalKills() >= kKills || round % kSenderKillEvery == 0);
  }
  for (const auto& [kind, count] : kills_) std::cout << "at " << kind << ": " << count << ", ";
  std::cout << "of senders: " << sender_kills_ << ", in rounds: " << round << std::endl;
  EXPECT_EQ(TotalKills(), kKills);
  EXPECT_GE(sender_kills_, kSenderKills);
  if (!RunsAllSteps()) return;
  for (const char* kind : {"receive", "record", "install"}) EXPECT_GE(kills_[kind], kMinOfAKind);
}

INSTANTIATE_TEST_SUITE_P(Formats, SnapshotCrashTest, ::testing::Values("auto", "bbolt"));

}  // namespace
}  // namespace kvorum::e2e::snapshot_crash
