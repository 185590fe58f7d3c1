#include "features/recovery/recovery_inbox.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/testing/temp_dir.h"

namespace kvorum::recovery {
namespace {

struct InboxRequest final : server::LocalRequest {
  const server::LocalCommand& command() const override { return recover; }
  void Say(std::string_view /*line*/) override {}
  Status Confirm(std::string_view /*question*/) override { return absl::OkStatus(); }
  State state() const override { return progress; }
  Status Commit() override { return absl::OkStatus(); }
  void Finish(const Status& result) override { results.push_back(result); }

  server::LocalCommand recover{.name = "recover-from-backup"};
  State progress = State::kOpen;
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

TEST(RecoveryInboxTest, ExplainsAnEarlierRunOrFollowsACancelledOne) {
  using State = server::LocalRequest::State;
  const TempDir dir;
  RecoveryInbox inbox(dir.path());
  const auto earlier = std::make_shared<InboxRequest>();
  inbox.Receive(earlier);
  ASSERT_EQ(inbox.Take(), earlier);
  const auto repeat = std::make_shared<InboxRequest>();
  for (const State state : {State::kOpen, State::kCommitted, State::kCancelled}) {
    earlier->progress = state;
    inbox.Receive(repeat);
  }
  ASSERT_EQ(repeat->results.size(), 2U);
  EXPECT_THAT(repeat->results[0].ToString(), testing::HasSubstr("already running"));
  EXPECT_THAT(repeat->results[1].ToString(), testing::HasSubstr("passed the point of no return"));
  EXPECT_EQ(inbox.Take(), repeat);
}

}  // namespace
}  // namespace kvorum::recovery
