// Repeatedly kills a member during Maintenance.Defragment, on the same data directory and under
// write load. The kill comes at a random time, or just before a change to the store's files. After
// each restart, the member must hold its earlier data and all acknowledged writes, and interrupted
// rewrites must have left no files.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <iostream>
#include <optional>
#include <thread>

#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/halting_disk.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e::defragment_crash {
namespace {

const int kKills = Rounds(50);
const int kMaxRounds = 4 * kKills;
constexpr uint64_t kKeys = 2000;
constexpr size_t kValueBytes = 4096;
constexpr uint64_t kTxnKeys = 100;
// Transactions per round. This is too few for the purge after a compaction to rewrite a file.
constexpr int kTxns = 1;

using Clock = std::chrono::steady_clock;

class DefragmentCrashTest : public ::testing::Test {
 protected:
  DefragmentCrashTest() {
    Client client(member_->endpoint());
    for (uint64_t key = 0; key < kKeys; key += kTxnKeys) Overwrite(&client, key);
  }

  void Overwrite(Client* client, uint64_t first) {
    Changes changes;
    for (uint64_t i = first; i < first + kTxnKeys; ++i) {
      changes["key/" + std::to_string(i % kKeys)] = {.value = RandomBytes(&random_, kValueBytes)};
    }
    before_.revision = client->Write(changes).value_or(0);
    ASSERT_GT(before_.revision, 0);
  }

  // Creates a few obsolete records among many live ones, and saves the state before
  // defragmentation.
  void Prepare() {
    Client client(member_->endpoint());
    for (int i = 0; i < kTxns; ++i) Overwrite(&client, random_() % kKeys);
    ASSERT_TRUE(client.Compact(before_.revision - 1, /*physical=*/true).ok());
    before_.hash = client.HashKv(before_.revision);
    before_.keys = client.ReadAll(before_.revision);
    ASSERT_TRUE(before_.hash && before_.keys);
  }

  // Sends single puts until the member dies.
  void WriteOn(Client* client) {
    for (int i = 0;; ++i) {
      Changes put = {{"late/" + std::to_string(i % 50), {std::to_string(i)}}};
      const std::optional<int64_t> revision = client->Write(put);
      if (!revision) return;
      acknowledged_->Record(*revision, std::move(put));
    }
  }

  // Starts a defragmentation and kills the member, without restarting it.
  void DefragmentAndKill() {
    Client client(member_->endpoint());
    Process& process = member_->process();
    std::thread writer([&] { WriteOn(&client); });
    const bool by_step = random_() % 2 == 0;
    if (by_step) disk_.Arm(&random_);
    const auto began = Clock::now();
    auto run = std::async(std::launch::async, [&] {
      const bool done = client.Defragment().ok();
      if (done) delays_.Learn(Clock::now() - began);
      return done;
    });
    if (by_step) {
      while (!IsReady(run) && !HaltingDisk::HaltedAt(process)) {
        run.wait_for(std::chrono::milliseconds(1));
      }
      disk_.Learn(HaltingDisk::HaltedAt(process).has_value());
    } else {
      run.wait_for(delays_.Choose(&random_));
    }
    process.Signal(SIGKILL);
    EXPECT_EQ(process.Wait(), 128 + SIGKILL);
    disk_.Disarm();
    writer.join();
    const bool began_at_all = process.output().find("\"defragmenting\"") != std::string::npos;
    if (!run.get() && began_at_all) ++kills_;
  }

  void Verify() {
    Client client(member_->endpoint());
    const auto hash = client.HashKv(before_.revision);
    const auto keys = client.ReadAll(before_.revision);
    ASSERT_TRUE(hash && keys);
    EXPECT_EQ(hash->hash(), before_.hash->hash());
    EXPECT_EQ(hash->compact_revision(), before_.hash->compact_revision());
    EXPECT_EQ(SerializedKeys(*keys), SerializedKeys(*before_.keys));
    const int64_t current = keys->header().revision();
    const auto history = client.History(before_.revision, current);
    EXPECT_THAT(Compare(acknowledged_->Take(), history, before_.revision + 1, current, "none"),
                ::testing::IsEmpty());
    acknowledged_ = std::make_unique<Acknowledged>();
    EXPECT_THAT(Leftovers(member_->options().data_dir), ::testing::IsEmpty());
    largest_ = std::max(largest_, StoreBytes());
  }
  static std::vector<std::string> SerializedKeys(const etcdserverpb::RangeResponse& response) {
    std::vector<std::string> keys;
    for (const auto& kv : response.kvs()) keys.push_back(kv.SerializeAsString());
    return keys;
  }

  uint64_t StoreBytes() const {
    return BytesBelow(member_->options().data_dir + "/member", ".sst");
  }

  void Restart() {
    const auto began = Clock::now();
    member_.emplace(Member::Options(member_->options()));
    slowest_start_ = std::max(slowest_start_, Clock::now() - began);
  }

  // An uninterrupted defragmentation must leave only the live records.
  void CompareSizes() {
    Client client(member_->endpoint());
    const uint64_t live = kKeys * kValueBytes;
    EXPECT_LE(largest_, 4 * live);
    ASSERT_TRUE(client.Compact(client.ReadAll(0)->header().revision(), true).ok());
    ASSERT_TRUE(client.Defragment().ok());
    const auto status = client.Status();
    ASSERT_TRUE(status);
    EXPECT_EQ(status->dbsize(), status->dbsizeinuse());
    // If a background RocksDB compaction did the work, its thread may still be removing old files.
    EXPECT_TRUE(Comes([&] { return StoreBytes() <= live + live / 4; }, std::chrono::seconds(20)));
    std::cout << "live bytes " << live << ", of the store " << StoreBytes() << ", at most "
              << largest_ << "; in use " << status->dbsizeinuse() << "\n";
  }

  struct State {
    int64_t revision = 0;
    std::optional<etcdserverpb::HashKVResponse> hash;
    std::optional<etcdserverpb::RangeResponse> keys;
  };

  ScratchDir dir_;
  std::mt19937_64 random_ = SeededRandom();
  HaltingDisk disk_{dir_.path() + "/halt", "*/member/store-*"};
  Delays delays_;
  // Flushes often, because defragmentation does not rewrite memtables.
  std::optional<Member> member_{std::in_place,
                                Member::Options{.data_dir = dir_.path() + "/data",
                                                .extra_args = {"--snapshot-count=20"},
                                                .env = disk_.env()}};
  State before_;
  // The writes acknowledged since `before_` was saved.
  std::unique_ptr<Acknowledged> acknowledged_ = std::make_unique<Acknowledged>();
  int kills_ = 0;
  uint64_t largest_ = 0;
  Clock::duration slowest_start_{};
};

TEST_F(DefragmentCrashTest, SurvivesKillsDuringDefragmentation) {
  int round = 0;
  for (; kills_ < kKills && round < kMaxRounds && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    Prepare();
    if (HasFailure()) break;
    DefragmentAndKill();
    Restart();
    Verify();
  }
  EXPECT_EQ(kills_, kKills);
  CompareSizes();
  std::cout << "kills: " << kills_ << ", in rounds: " << round << "; slowest start: "
            << std::chrono::duration_cast<std::chrono::milliseconds>(slowest_start_).count()
            << " ms" << std::endl;
}

}  // namespace
}  // namespace kvorum::e2e::defragment_crash
