#include "server/apply/trace_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/caller.h"
#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

class TraceLogTest : public ::testing::Test {
 protected:
  void SetUp() override { member_.OpenAndWaitReady(); }

  // Returns the server log of a write that is delayed by `delay` before it is applied.
  std::string LinesOf(etcdserverpb::InternalRaftRequest request, Duration delay) {
    testing::internal::CaptureStderr();
    const auto call = member_.Start(std::move(request));
    member_.server->StepStage(EtcdServer::kRaftStage);
    member_.server->StepStage(EtcdServer::kWalStage);
    member_.clock.Advance(delay);
    while (!call->done()) {
      member_.server->StepStage(EtcdServer::kRaftStage);
      member_.server->StepStage(EtcdServer::kWalStage);
      member_.server->StepStage(EtcdServer::kApplyStage);
    }
    EXPECT_EQ(call->error, Error::kOk);
    return testing::internal::GetCapturedStderr();
  }

  MemberHarness member_;
};

TEST_F(TraceLogTest, SlowPutLogsItsSteps) {
  EXPECT_THAT(LinesOf(MemberHarness::PutRequest("a", "secret"), std::chrono::milliseconds(150)),
              ContainsRegex("\"msg\":\"trace\",\"trace_id\":[0-9]+,\"operation\":\"put\","
                            "\"detail\":\"\\{key:a; req_size:11; response_revision:2; \\}\","
                            "\"duration\":\"150ms\",\"start\":\"[^\"]+\",\"end\":\"[^\"]+\","
                            "\"steps\":\\[\"'process raft request'  \\(duration: 150ms\\)\"\\],"
                            "\"step_count\":1,\"user\":\"\",\"certificate\":\"\"\\}"));
}

TEST_F(TraceLogTest, NamesTheUserAndTheCertificate) {
  etcdserverpb::InternalRaftRequest request = MemberHarness::PutRequest("a", "1");
  request.mutable_header()->set_username("alice");
  const std::vector<WaitList::Result> results = {
      {.request = SharedBytes(request.SerializeAsString())}};
  const auto caller = std::make_shared<Caller>();
  caller->certificate_name = "app";
  const std::vector<WaitList::SlowCall> calls = {{.caller = caller}};
  testing::internal::CaptureStderr();
  TraceLog().Write(results, calls, member_.clock);
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              HasSubstr(R"("user":"alice","certificate":"app"})"));
}

TEST_F(TraceLogTest, FastPutLogsNoTrace) {
  EXPECT_THAT(LinesOf(MemberHarness::PutRequest("a", "1"), WaitList::kSlow),
              Not(HasSubstr("\"trace\"")));
}

TEST_F(TraceLogTest, TracesTxnsAndCompactionsButNotLeases) {
  const Duration slow = std::chrono::seconds(1);
  etcdserverpb::InternalRaftRequest txn;
  *txn.mutable_txn()->add_success()->mutable_request_put() =
      MemberHarness::PutRequest("a", "1").put();
  EXPECT_THAT(LinesOf(txn, slow),
              HasSubstr("\"operation\":\"transaction\",\"detail\":\"{read_only:false; "
                        "number_of_response:1; response_revision:2; }\""));
  etcdserverpb::InternalRaftRequest compaction;
  compaction.mutable_compaction()->set_revision(2);
  EXPECT_THAT(LinesOf(compaction, slow),
              HasSubstr("\"operation\":\"compact\",\"detail\":\"{revision:2; "));
  etcdserverpb::InternalRaftRequest lease;
  lease.mutable_lease_grant()->set_id(7);
  lease.mutable_lease_grant()->set_ttl(60);
  EXPECT_THAT(LinesOf(lease, slow), Not(HasSubstr("\"trace\"")));
}

TEST(TraceLogRateTest, RateLimitsTracesOfSlowRequests) {
  const std::vector<WaitList::Result> results(
      1,
      {.id = 1, .request = SharedBytes(MemberHarness::PutRequest("a", "1").SerializeAsString())});
  ManualClock clock;
  const std::vector<WaitList::SlowCall> calls(
      1000, {.since = clock.Now(), .until = clock.Now() + std::chrono::seconds(1)});
  TraceLog log;
  testing::internal::CaptureStderr();
  log.Write(results, calls, clock);
  const std::string lines = testing::internal::GetCapturedStderr();
  // The logger's own sampling would allow 109 lines.
  EXPECT_LE(std::count(lines.begin(), lines.end(), '\n'), TraceLog::kLinesPerSecond);
  EXPECT_FALSE(lines.empty());
}

}  // namespace
}  // namespace kvorum::server
