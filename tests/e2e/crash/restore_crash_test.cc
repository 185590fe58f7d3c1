// Kills each program involved in a restore before each of its disk modifications: the restore tool,
// the server's first start on the restored data, and offline defragmentation. An interrupted
// restore must either leave nothing or be rejected by both the tool and the server. The other steps
// must be repeatable without data loss.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <iostream>
#include <map>
#include <memory>
#include <optional>

#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/halting_disk.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e::restore_crash {
namespace {

namespace fs = std::filesystem;
using ::testing::AnyOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const int kKills = Rounds(50);
const int kMaxRounds = 4 * kKills;
// A few megabytes of data.
constexpr int kKeys = 1000;
constexpr size_t kValueBytes = 4096;
constexpr int kTxnKeys = 100;
constexpr char kReady[] = "ready to serve client requests";

// A stopped member with both obsolete and live records, and a backup of it. Created once.
struct Source {
  Source() {
    std::mt19937_64 random(1);
    Member member({.data_dir = data_dir(), .extra_args = {"--snapshot-count=10"}});
    Client client(member.endpoint());
    for (int key = 0; key <= kKeys; key += kTxnKeys) {
      Changes changes;
      for (int i = key; i < key + kTxnKeys; ++i) {
        changes["key/" + std::to_string(i % kKeys)] = {.value = RandomBytes(&random, kValueBytes)};
      }
      revision = client.Write(changes).value_or(0);
    }
    EXPECT_TRUE(client.Compact(revision - 1, /*physical=*/true).ok());
    revision = client.Write({{"key/7", {"", true}}, {"key/8", {"last"}}}).value_or(0);
    keys = client.ReadAll(revision);
    hash = client.HashKv(revision);
    EXPECT_EQ(member.Etcdctl({"snapshot", "save", snapshot()}).exit_code, 0);
    member.process().Signal(SIGTERM);
    member.process().Wait();
  }
  std::string data_dir() const { return dir.path() + "/m1"; }
  std::string snapshot() const { return dir.path() + "/snapshot.db"; }

  ScratchDir dir;
  int64_t revision = 0;
  std::optional<etcdserverpb::HashKVResponse> hash;
  std::optional<etcdserverpb::RangeResponse> keys;
};

class RestoreCrashTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { source_ = std::make_unique<Source>(); }
  static void TearDownTestSuite() { source_.reset(); }

  std::vector<std::string> RestoreCommand(const std::string& data_dir,
                                          const std::string& wal_dir = "") const {
    std::vector<std::string> argv = {KVORUMUTL,
                                     "snapshot",
                                     "restore",
                                     source_->snapshot(),
                                     "--name=m1",
                                     "--data-dir=" + data_dir,
                                     "--initial-cluster=m1=" + peer_url_,
                                     "--initial-advertise-peer-urls=" + peer_url_};
    if (!wal_dir.empty()) argv.push_back("--wal-dir=" + wal_dir);
    return argv;
  }
  std::unique_ptr<Process> StartServer(const std::string& data_dir, const std::string& wal_dir = "",
                                       const std::vector<std::string>& env = {}) const {
    const std::string client_url = "http://" + endpoint_;
    std::vector<std::string> argv = {ServerBinary(),
                                     "--name=m1",
                                     "--data-dir=" + data_dir,
                                     "--listen-client-urls=" + client_url,
                                     "--advertise-client-urls=" + client_url,
                                     "--listen-peer-urls=" + peer_url_,
                                     "--initial-advertise-peer-urls=" + peer_url_,
                                     "--initial-cluster=m1=" + peer_url_};
    if (!wal_dir.empty()) argv.push_back("--wal-dir=" + wal_dir);
    return std::make_unique<Process>(argv, env);
  }

  // Starts a server and checks that it serves the same data as the source.
  void ExpectServes(const std::string& data_dir, const std::string& wal_dir = "") {
    const auto server = StartServer(data_dir, wal_dir);
    ASSERT_TRUE(server->WaitForOutput(kReady, std::chrono::minutes(2))) << server->output();
    ExpectHoldsAll();
  }
  void ExpectHoldsAll() {
    Client client(endpoint_);
    const auto hash = client.HashKv(source_->revision);
    const auto keys = client.ReadAll(source_->revision);
    ASSERT_TRUE(hash && keys);
    EXPECT_EQ(hash->hash(), source_->hash->hash());
    EXPECT_EQ(keys->header().revision(), source_->revision);
    ASSERT_EQ(keys->kvs_size(), source_->keys->kvs_size());
    for (int i = 0; i < keys->kvs_size(); ++i) {
      ASSERT_EQ(keys->kvs(i).SerializeAsString(), source_->keys->kvs(i).SerializeAsString());
    }
  }
  // Preserves holes, which make up most of a WAL segment.
  void Copy(const std::string& from, const std::string& to) {
    fs::remove_all(to);
    ASSERT_EQ(RunCommand({"cp", "-r", from, to}).exit_code, 0);
  }
  // Returns the operation before which the process was killed, or nullopt if it finished first.
  std::optional<std::string> KillAtStep(Process* process, const std::string& end) {
    auto halted = disk_.Await(*process, end);
    process->Signal(SIGKILL);
    process->Wait();
    return halted;
  }
  static bool HasFiles(const std::string& dir) {
    if (!fs::exists(dir)) return false;
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(dir)) {
      if (entry.is_regular_file()) return true;
    }
    return false;
  }

  // Checks the files that a killed restore has left.
  void CheckRestored(const std::string& wal_dir) {
    if (fs::exists(target_) && !fs::is_empty(target_)) {
      const CommandResult again = RunCommand(RestoreCommand(target_, wal_dir));
      EXPECT_EQ(again.exit_code, 1);
      EXPECT_THAT(again.err, HasSubstr("not empty or could not be read"));
    }
    if (!HasFiles(target_)) {
      ++outcomes_["nothing there"];
    } else {
      StartOnRestored(wal_dir);
    }
    // Recovers by removing the target, including any remains of the WAL.
    fs::remove_all(target_);
    if (!wal_dir.empty()) fs::remove_all(wal_dir);
    const CommandResult anew = RunCommand(RestoreCommand(target_, wal_dir));
    EXPECT_EQ(anew.exit_code, 0) << anew.err;
  }
  void StartOnRestored(const std::string& wal_dir) {
    const auto server = StartServer(target_, wal_dir);
    if (server->WaitForOutput(kReady, std::chrono::minutes(2))) {
      ++outcomes_["complete"];
      ExpectHoldsAll();
      return;
    }
    ++outcomes_["refused"];
    EXPECT_EQ(server->Wait(), 1);
    EXPECT_THAT(server->output(), HasSubstr("restore the snapshot again into a new directory"));
  }

  void PrintOutcomes(int kills, int rounds) const {
    std::cout << kills << " kills in " << rounds << " rounds";
    for (const auto& [outcome, count] : outcomes_) std::cout << "; " << outcome << ": " << count;
    std::cout << std::endl;
  }

  static inline std::unique_ptr<Source> source_;
  ScratchDir dir_;
  const std::string endpoint_ = "127.0.0.1:" + std::to_string(FreePort());
  const std::string peer_url_ = "http://127.0.0.1:" + std::to_string(FreePort());
  const std::string target_ = dir_.path() + "/target";
  std::mt19937_64 random_ = SeededRandom();
  HaltingDisk disk_{dir_.path() + "/halt", "*/target*"};
  std::map<std::string, int> outcomes_;
};

TEST_F(RestoreCrashTest, SurvivesKillsDuringRestore) {
  int kills = 0;
  int round = 0;
  for (; kills < kKills && round < kMaxRounds && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    const std::string wal_dir = random_() % 2 == 0 ? "" : dir_.path() + "/target-wal";
    fs::remove_all(target_);
    fs::remove_all(dir_.path() + "/target-wal");
    disk_.Arm(&random_);
    Process tool(RestoreCommand(target_, wal_dir), disk_.env());
    const auto halted = KillAtStep(&tool, "restored snapshot");
    if (!halted) continue;
    ++kills;
    SCOPED_TRACE(*halted);
    CheckRestored(wal_dir);
  }
  PrintOutcomes(kills, round);
  EXPECT_EQ(kills, kKills);
  EXPECT_GT(outcomes_["refused"], 0);
  ExpectServes(target_, fs::exists(dir_.path() + "/target-wal") ? dir_.path() + "/target-wal" : "");
}

TEST_F(RestoreCrashTest, SurvivesKillsDuringTheFirstStart) {
  const std::string restored = dir_.path() + "/restored";
  ASSERT_EQ(RunCommand(RestoreCommand(restored)).exit_code, 0);
  int kills = 0;
  int round = 0;
  for (; kills < kKills && round < kMaxRounds && !HasFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    Copy(restored, target_);
    std::string where;
    do {  // Sometimes also kills the second start.
      disk_.Arm(&random_);
      const auto server = StartServer(target_, "", disk_.env());
      const auto halted = KillAtStep(server.get(), kReady);
      if (!halted) break;
      ++kills;
      where += *halted + ", ";
      ++outcomes_[fs::exists(target_ + "/member/STORE") ? "with a store" : "without a store"];
    } while (random_() % 3 == 0);
    SCOPED_TRACE(where);
    ExpectServes(target_);
    EXPECT_THAT(Leftovers(target_), IsEmpty());
  }
  PrintOutcomes(kills, round);
  EXPECT_GE(kills, kKills);
}

class DefragCrashTest : public RestoreCrashTest {
 protected:
  // Runs defragmentations of `prepared` until `wanted` of them were killed while in progress.
  void Kill(const std::string& prepared, int wanted) {
    const std::vector<std::string> defrag = {KVORUMUTL, "defrag", "--data-dir=" + target_};
    int kills = 0;
    int round = 0;
    for (; kills < wanted && round < 4 * wanted && !HasFailure(); ++round) {
      SCOPED_TRACE("round " + std::to_string(round));
      Copy(prepared, target_);
      disk_.Arm(&random_);
      Process tool(defrag, disk_.env());
      const auto halted = KillAtStep(&tool, "finished defragmenting directory");
      if (!halted) continue;
      ++kills;
      SCOPED_TRACE(*halted);
      const bool again = random_() % 2 == 0;
      if (again) {
        const CommandResult result = RunCommand(defrag);
        EXPECT_EQ(result.exit_code, 0) << result.err;
      }
      ExpectServes(target_);
      EXPECT_THAT(Leftovers(target_), IsEmpty());
    }
    PrintOutcomes(kills, round);
    EXPECT_EQ(kills, wanted);
  }
};

TEST_F(DefragCrashTest, MemberBackendSurvivesKills) { Kill(source_->data_dir(), kKills / 2); }

TEST_F(DefragCrashTest, RestoredDatabaseSurvivesKills) {
  const std::string restored = dir_.path() + "/restored";
  ASSERT_EQ(RunCommand(RestoreCommand(restored)).exit_code, 0);
  Kill(restored, kKills / 2);
}

}  // namespace
}  // namespace kvorum::e2e::restore_crash
