#include "cmd/kvorum/recovery_inbox.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

struct InboxRequest final : server::LocalRequest {
  const server::LocalCommand& command() const override { return recover; }
  void Say(std::string_view /*line*/) override {}
  Status Confirm(std::string_view /*question*/) override { return absl::OkStatus(); }
  void Finish(const Status& result) override { results.push_back(result); }

  server::LocalCommand recover{.name = "recover-from-backup"};
  std::vector<Status> results;
};

TEST(RecoveryInboxTest, RefusesARequestThatIsNeverTaken) {
  const TempDir dir;
  const auto request = std::make_shared<InboxRequest>();
  {
    RecoveryInbox inbox(dir.path());
    inbox.Receive(request);
    EXPECT_TRUE(request->results.empty());
  }
  ASSERT_EQ(request->results.size(), 1U);
  EXPECT_TRUE(absl::IsFailedPrecondition(request->results[0]));
}

TEST(RecoveryInboxTest, LeavesATakenRequestOpen) {
  const TempDir dir;
  const auto request = std::make_shared<InboxRequest>();
  {
    RecoveryInbox inbox(dir.path());
    inbox.Receive(request);
    EXPECT_EQ(inbox.Take(), request);
  }
  EXPECT_TRUE(request->results.empty());
}

}  // namespace
}  // namespace kvorum
