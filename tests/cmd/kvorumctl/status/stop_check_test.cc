#include "cmd/kvorumctl/status/stop_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "tests/features/health/views.h"

namespace kvorum::ctl {
namespace {

using health::ClusterView;
using health::HealthyView;
using health::Member;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Returns the name of the member if it may stop, or else "wait: ..." or "never: ...".
std::string StopResult(const ClusterView& view, const std::string& wanted, bool downtime = false) {
  const StatusOr<const Member*> member = CheckMayStop(view, wanted, downtime);
  if (member.ok()) return (*member)->name;
  return StrCat(absl::IsUnavailable(member.status()) ? "wait: " : "never: ",
                member.status().message());
}

TEST(StopCheckTest, FindsExactlyOneMemberByNameIdOrHost) {
  ClusterView view = HealthyView();
  view.members[0].peer_urls = {"https://[fd00::1]:2380", "https://10.0.0.11:2380"};
  view.members[1].client_urls = {"https://Db.example:2379", "http://localhost:2379"};
  view.members[2].client_urls = {"http://localhost:2379"};
  for (const char* wanted : {"m1", "a1", "10.0.0.11", "fd00:0::1", "[FD00::1]"}) {
    EXPECT_EQ(StopResult(view, wanted), "m1") << wanted;
  }
  EXPECT_EQ(StopResult(view, "db.example"), "m2");
  EXPECT_THAT(StopResult(view, "10.0.0.1"), StartsWith("never: no member"));
  EXPECT_THAT(StopResult(view, "localhost"), StartsWith("never: several members"));
  view.list_error = "rpc not supported for learner";
  EXPECT_THAT(StopResult(view, "m1"), StartsWith("wait: The members are unknown"));
  EXPECT_THAT(StopResult({}, "m1"), StartsWith("wait: No endpoint has a leader"));
}

TEST(StopCheckTest, AFaultOfOneInFiveHoldsBackOnlyTheOthers) {
  using Fault = std::function<void(Member&)>;
  std::vector<Fault> faults = {
      [](Member& m) { MakeUnreachable(&m); },
      [](Member& m) { m = {.id = m.id, .peer_urls = m.peer_urls}; },
      [](Member& m) { m.state->leader = MemberId(); },
      [](Member& m) { m.state->read_error = "timeout"; },
      [](Member& m) { m.state->applied = Index(1); },
      [](Member& m) { m.state->uptime_milliseconds = 9'000; },
      [](Member& m) { m.state->errors = {"etcdserver: no space left"}; },
      [](Member& m) { m.state->disk_free_inodes = {{"data", 0}}; },
      [](Member& m) { m.state->program = health::Program::kUnknown; },
      [](Member& m) { m.failures = {{.cause = "bad certificate", .affects_clients = true}}; }};
  for (const char* type : {"disk_stalled", "disk_failing", "directory_lost", "directory_changed",
                           "entries_lost", "state_diverged", "duplicate_member", "of_the_future"}) {
    faults.emplace_back(
        [type](Member& m) { m.state->conditions = {{.type = type, .members = {m.id}}}; });
  }
  for (size_t i = 0; i < faults.size(); ++i) {
    ClusterView view = HealthyView(5);
    faults[i](view.members[1]);
    EXPECT_THAT(StopResult(view, "m3"), StartsWith("wait: ")) << i;
    EXPECT_THAT(StopResult(view, "m3", /*downtime=*/true), StartsWith("wait: ")) << i;
    EXPECT_EQ(StopResult(view, "a2"), view.members[1].name) << i;
  }
}

TEST(StopCheckTest, FaultsThatARollingRestartFixesAreNoObstacle) {
  ClusterView view = HealthyView();
  view.alarms = {{.member = MemberId(0xa1), .type = "NOSPACE"}};
  view.members[0].state->conditions = {{.type = "memory_limit"}, {.type = "setting_ineffective"}};
  view.members[0].state->kvorum_version = "0.5.0";
  view.members[0].failures = {{.cause = "behind a tunnel"}};
  EXPECT_EQ(StopResult(view, "m2"), "m2");
  view.alarms[0].type = "CORRUPT";
  EXPECT_THAT(StopResult(view, "m2"), HasSubstr("CORRUPT"));
  EXPECT_EQ(StopResult(view, "m1"), "m1");
}

TEST(StopCheckTest, TheLeaderMayNotStopIfItAloneConnectsTheOthers) {
  ClusterView view = HealthyView();
  view.members[1].state->conditions = {{.type = "peer_unreachable", .members = {MemberId(0xa3)}}};
  EXPECT_THAT(StopResult(view, "m1"), HasSubstr("m2 cannot connect to member m3"));
  EXPECT_EQ(StopResult(view, "m3"), "m3");
}

TEST(StopCheckTest, AnUnreachableMemberMayStopOnlyIfNoQuorumNeedsIt) {
  ClusterView view = HealthyView(5);
  MakeUnreachable(&view.members[3]);
  MakeUnreachable(&view.members[4]);
  EXPECT_EQ(StopResult(view, "m5"), "m5");
  // Two members serve linearizable reads, so one of the other three is running.
  MakeUnreachable(&view.members[2]);
  EXPECT_THAT(StopResult(view, "m5"), StartsWith("wait: "));
  view.members[0].state->leader = view.members[1].state->leader = MemberId();
  EXPECT_THAT(StopResult(view, "m1"), StartsWith("wait: "));
  // The three may have a quorum on the other side of a partition.
  EXPECT_THAT(StopResult(view, "m5"), StartsWith("wait: "));
}

TEST(StopCheckTest, SmallClustersAndLearners) {
  for (const uint64_t size : {1, 2}) {
    EXPECT_THAT(StopResult(HealthyView(size), "m1"), StartsWith("never: The cluster has only"));
    EXPECT_EQ(StopResult(HealthyView(size), "m1", /*downtime=*/true), "m1");
  }
  ClusterView view = HealthyView(2);
  view.members[0].state->replacement = {.size = 3};
  EXPECT_THAT(StopResult(view, "m1"), StartsWith("wait: The cluster has only two"));
  view = HealthyView();
  view.members[2].is_learner = true;
  EXPECT_THAT(StopResult(view, "m1"), StartsWith("wait: The cluster has only two"));
  MakeUnreachable(&view.members[1]);
  EXPECT_EQ(StopResult(view, "m3"), "m3");
}

}  // namespace
}  // namespace kvorum::ctl
