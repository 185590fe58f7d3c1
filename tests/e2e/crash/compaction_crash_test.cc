// Repeatedly kills a member during compactions of a few thousand superseded revisions, on the same
// data directory and under write load. The kill comes at a random time, or just before a change to
// the store's files. Rounds in which the compaction had not started or had finished do not count.
// After each restart, no acknowledged write may be missing, acknowledged compactions must persist,
// and the history and keys must match those of a witness: a member that receives the same writes
// and is never killed.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <iostream>
#include <optional>
#include <set>
#include <thread>

#include "base/types.h"
#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/halting_disk.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e::compaction_crash {
namespace {

const int kKills = Rounds(50);
const int kMaxRounds = 4 * kKills;
constexpr uint64_t kKeys = 3000;
constexpr int kTxns = 60;  // Per round.
constexpr uint64_t kTxnOps = 128;
// Minimum number of kills in each phase: index compaction, and file rewriting.
constexpr int kMinOfAKind = 3;

using Clock = std::chrono::steady_clock;

// Returns the bytes in use, excluding the member ID. The ID depends on the port and is stored
// twice: as a number of up to 20 digits, and in hex.
int64_t BytesInUse(Client* client) {
  const auto status = client->Status();
  const uint64_t id = status->header().member_id();
  const size_t of_id = std::to_string(id).size() + HexId(id).size();
  return status->dbsizeinuse() - static_cast<int64_t>(of_id);
}

class CompactionCrashTest : public ::testing::Test {
 protected:
  // Returns some puts and some deletions of live keys, all on distinct keys.
  Changes NextTxn() {
    Changes changes;
    const uint64_t first = random_() % kKeys;
    for (uint64_t i = 0; i < kTxnOps; ++i) {
      const std::string key = "key/" + std::to_string((first + i) % kKeys);
      if (random_() % 6 == 0 && live_.erase(key) > 0) {
        changes[key] = {.value = "", .deleted = true};
      } else {
        live_.insert(key);
        changes[key] = {.value = RandomBytes(&random_, 100 + random_() % 200)};
      }
    }
    return changes;
  }

  // Writes the same transactions to the member and the witness. All must be acknowledged.
  void Load() {
    Client client(member_->endpoint());
    std::vector<Changes> txns;
    for (int i = 0; i < kTxns; ++i) txns.push_back(NextTxn());
    std::thread to_witness([&] {
      for (const Changes& txn : txns) witnessed_ = witness_client_.Write(txn).value_or(0);
    });
    for (const Changes& txn : txns) {
      current_ = client.Write(txn).value_or(0);
      acknowledged_->Record(current_, txn);
    }
    to_witness.join();
    ASSERT_EQ(witnessed_, current_);
  }

  // Sends single puts until the member dies.
  void WriteOn(Client* client, uint64_t seed) {
    std::mt19937_64 random(seed);
    for (;;) {
      Changes put = {{"late/" + std::to_string(random() % 50), {std::to_string(random())}}};
      const std::optional<int64_t> revision = client->Write(put);
      if (!revision) return;
      acknowledged_->Record(*revision, std::move(put));
    }
  }

  // Starts a compaction and kills the member, without restarting it.
  void CompactAndKill() {
    Client client(member_->endpoint());
    std::thread writer([&, seed = random_()] { WriteOn(&client, seed); });
    const uint64_t choice = static_cast<uint64_t>(current_ - compacted_ - 1);
    wanted_ = compacted_ + 1 + static_cast<int64_t>(random_() % choice);
    known_ = false;
    const bool by_step = random_() % 2 == 0;
    if (by_step) disk_.Arm(&random_);
    const auto began = Clock::now();
    auto compaction = std::async(std::launch::async, [&] {
      const bool done = client.Compact(wanted_, /*physical=*/true).ok();
      if (done) delays_.Learn(Clock::now() - began);
      return done;
    });
    by_step ? AwaitStep(compaction) : AwaitMoment(&client, compaction);
    member_->process().Signal(SIGKILL);
    EXPECT_EQ(member_->process().Wait(), 128 + SIGKILL);
    disk_.Disarm();
    writer.join();
    done_ = compaction.get();
    known_ = known_ || done_;
    const std::string output = member_->process().output();
    index_done_ = output.find("finished scheduled compaction\",\"compact-revision\":" +
                              std::to_string(wanted_) + ",") != std::string::npos;
  }
  void AwaitStep(const std::future<bool>& compaction) {
    Process& process = member_->process();
    while (!IsReady(compaction) && !HaltingDisk::HaltedAt(process)) {
      compaction.wait_for(std::chrono::milliseconds(1));
    }
    disk_.Learn(HaltingDisk::HaltedAt(process).has_value());
  }
  void AwaitMoment(Client* client, const std::future<bool>& compaction) {
    while (!IsReady(compaction) && !client->IsCompacted(wanted_ - 1)) {
    }
    known_ = true;
    compaction.wait_for(delays_.Choose(&random_));
  }

  // Compares the restarted member with the acknowledged writes and with the witness.
  void Verify() {
    Client client(member_->endpoint());
    const auto hash = client.HashKv(0);
    ASSERT_TRUE(hash);
    const int64_t compacted = std::max<int64_t>(hash->compact_revision(), 1);
    EXPECT_TRUE(compacted == wanted_ || (compacted == compacted_ && !known_))
        << compacted << " instead of " << wanted_ << " or " << compacted_;
    current_ = hash->hash_revision();
    const auto history = client.History(compacted, current_);
    EXPECT_THAT(Compare(acknowledged_->Take(), history, compacted + 1, current_, "none"),
                ::testing::IsEmpty());
    if (compacted > 1) {
      EXPECT_TRUE(client.IsCompacted(compacted - 1));
      EXPECT_EQ(client.WatchRefusal(compacted - 1), compacted);
    }
    NotifyWitness(history, compacted);
    // Avoids the compacted revision, for which a member may have cached an earlier hash.
    const int64_t some = compacted + 1 + static_cast<int64_t>(random_() % kTxns);
    EXPECT_THAT(
        Differences(client, witness_client_, {compacted + 1, std::min(some, current_), current_}),
        ::testing::IsEmpty());
    if (!done_ && compacted == wanted_) ++(index_done_ ? in_files_ : in_index_);
    compacted_ = compacted;
    acknowledged_ = std::make_unique<Acknowledged>();
  }
  void NotifyWitness(const std::map<int64_t, Changes>& history, int64_t compacted) {
    for (auto it = history.upper_bound(witnessed_); it != history.end(); ++it) {
      witnessed_ = witness_client_.Write(it->second).value_or(0);
      ASSERT_EQ(witnessed_, it->first);
    }
    if (compacted == compacted_) return;
    EXPECT_TRUE(witness_client_.Compact(compacted, /*physical=*/false).ok());
  }

  // After a full compaction, the member and the witness must use comparable disk space.
  void CompareSizes() {
    Client client(member_->endpoint());
    ASSERT_TRUE(client.Compact(current_, /*physical=*/true).ok());
    ASSERT_TRUE(witness_client_.Compact(current_, /*physical=*/true).ok());
    EXPECT_EQ(BytesInUse(&client), BytesInUse(&witness_client_));
    const auto bytes = [](const Member& member) {
      return BytesBelow(member.options().data_dir + "/member", ".sst");
    };
    // A RocksDB compaction may be running, in which case both its input and output files exist.
    EXPECT_TRUE(Comes([&] { return bytes(*member_) <= 2 * bytes(witness_) + (4 << 20); },
                      std::chrono::seconds(20)));
    std::cout << "bytes of the store " << bytes(*member_) << ", of the witness " << bytes(witness_)
              << "\n";
    EXPECT_THAT(Leftovers(member_->options().data_dir), ::testing::IsEmpty());
  }

  ScratchDir dir_;
  std::mt19937_64 random_ = SeededRandom();
  HaltingDisk disk_{dir_.path() + "/halt", "*/member/store-*"};
  Delays delays_;
  std::optional<Member> member_{
      std::in_place, Member::Options{.data_dir = dir_.path() + "/data", .env = disk_.env()}};
  Member witness_{{.data_dir = dir_.path() + "/witness"}};
  Client witness_client_{witness_.endpoint()};
  int64_t witnessed_ = 0;  // the witness's revision

  std::set<std::string> live_;
  // The writes acknowledged in this round.
  std::unique_ptr<Acknowledged> acknowledged_ = std::make_unique<Acknowledged>();
  int64_t current_ = 1;
  int64_t compacted_ = 1;
  int64_t wanted_ = 1;       // Revision of the last requested compaction.
  bool known_ = false;       // A client has observed that compaction.
  bool done_ = false;        // A client has observed its completion.
  bool index_done_ = false;  // Only the file rewriting remains.
  int in_index_ = 0;         // Number of kills during index compaction.
  int in_files_ = 0;
};

TEST_F(CompactionCrashTest, SurvivesKillsDuringCompaction) {
  int round = 0;
  for (; in_index_ + in_files_ < kKills && round < kMaxRounds && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    Load();
    if (HasFailure()) break;
    CompactAndKill();
    member_.emplace(Member::Options(member_->options()));
    Verify();
  }
  CompareSizes();
  std::cout << "killed in the index: " << in_index_ << ", with the files: " << in_files_
            << ", in rounds: " << round << std::endl;
  EXPECT_EQ(in_index_ + in_files_, kKills);
  if (!RunsAllSteps()) return;
  EXPECT_GE(in_index_, kMinOfAKind);
  EXPECT_GE(in_files_, kMinOfAKind);
}

}  // namespace
}  // namespace kvorum::e2e::compaction_crash
