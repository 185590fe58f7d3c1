// Crashes a single-member cluster with a panic at each failpoint that it can reach during writes,
// compactions and defragmentations. No acknowledged write may be missing after the restart.

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"

namespace kvorum::e2e {
namespace {

constexpr int kPanicExitCode = 2;
constexpr int kKeys = 50;
constexpr int kCompactEvery = 20;  // In writes.
constexpr int kMaxWrites = 5000;   // Every failpoint is reached much earlier.

class FailpointCrashTest : public ::testing::TestWithParam<const char*> {
 protected:
  // Activates the failpoint with curl, as a user would.
  void PanicSoon() {
    const CommandResult set = RunCommand({"curl", "-sS", "-w", "%{http_code}", "-X", "PUT", "-d",
                                          "2*off->panic", "http://" + port_ + "/" + GetParam()});
    ASSERT_EQ(set.out, "204") << set.err;
  }

  // Generates load until the member dies.
  void Work(Client* client) {
    for (int i = 0; i < kMaxWrites; ++i) {
      tried_ = {"key/" + std::to_string(i % kKeys), std::to_string(i)};
      const std::optional<int64_t> revision =
          client->Write({{tried_.first, {.value = tried_.second}}});
      if (!revision) return;
      acknowledged_[tried_.first] = tried_.second;
      if (i % kCompactEvery != kCompactEvery - 1) continue;
      if (!client->Compact(*revision, /*physical=*/true).ok()) return;
      if (!client->Defragment().ok()) return;
    }
    FAIL() << "nobody has passed the point so often";
  }

  void ExpectAllThere(Client* client) {
    const auto all = client->ReadAll(0);
    ASSERT_TRUE(all);
    std::map<std::string, std::string> found;
    for (const auto& kv : all->kvs()) found[kv.key()] = kv.value();
    // The last write may have committed without a response.
    const auto last = found.find(tried_.first);
    if (last != found.end() && last->second == tried_.second)
      acknowledged_[last->first] = last->second;
    EXPECT_EQ(found, acknowledged_);
  }

  const ScratchDir dir_;
  const std::string port_ = "127.0.0.1:" + std::to_string(FreePort());
  std::map<std::string, std::string> acknowledged_;
  std::pair<std::string, std::string> tried_;
};

TEST_P(FailpointCrashTest, LosesNoAcknowledgedWrite) {
  Member member({.data_dir = dir_.path() + "/data", .env = {"GOFAIL_HTTP=" + port_}});
  Client client(member.endpoint());
  ASSERT_NO_FATAL_FAILURE(PanicSoon());
  ASSERT_NO_FATAL_FAILURE(Work(&client));
  EXPECT_EQ(member.process().Wait(), kPanicExitCode) << member.process().output();

  const Member restarted(member.options());
  const auto again = ConnectWhenReady(restarted.endpoint());
  ASSERT_NE(again, nullptr);
  ExpectAllThere(again.get());
}

INSTANTIATE_TEST_SUITE_P(
    Points, FailpointCrashTest,
    ::testing::Values("raftBeforeLeaderSend", "raftBeforeSave", "raftAfterSave",
                      "raftBeforeAdvance", "walBeforeSync", "walAfterSync",
                      "beforeApplyOneEntryNormal", "beforeWritebackBuf", "afterWritebackBuf",
                      "beforeCommit", "afterCommit", "compactBeforeCommitScheduledCompact",
                      "compactAfterAcquiredBatchTxLock", "compactBeforeSetFinishedCompact",
                      "compactAfterSetFinishedCompact", "compactBeforeCommitBatch",
                      "compactAfterCommitBatch", "defragBeforeCopy"),
    [](const auto& info) { return std::string(info.param); });

}  // namespace
}  // namespace kvorum::e2e
