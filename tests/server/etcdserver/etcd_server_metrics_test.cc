#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <sstream>
#include <string>

#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "mvcc/store/metrics.h"
#include "server/metrics.h"
#include "server/version.h"
#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

using ::testing::Contains;
using ::testing::Key;
using ::testing::Pair;

class MemberMetricsTest : public ::testing::Test {
 protected:
  // Returns the current value of each series of the member and the process.
  std::map<std::string, double> Values() {
    const std::vector<metrics::Collector> collectors = {
        [this](metrics::Samples* samples) { member_.server->CollectMetrics(samples); }};
    std::istringstream lines(metrics::Default().Text(collectors));
    std::map<std::string, double> values;
    for (std::string line; std::getline(lines, line);) {
      const size_t blank = line.rfind(' ');
      if (!line.starts_with('#')) values[line.substr(0, blank)] = std::stod(line.substr(blank + 1));
    }
    return values;
  }

  MemberHarness member_;
};

TEST_F(MemberMetricsTest, ExportsTheMemberState) {
  member_.config.features = {{.name = "AllBeta", .stage = "BETA", .enabled = true}};
  member_.config.quota_backend_bytes = 65536;
  member_.OpenAndWaitReady();
  member_.Put("a", "1");
  member_.Put("b", "2");
  member_.Put("a", "3");
  member_.Compact(3);
  const auto values = Values();
  for (const auto& [series, value] : std::map<std::string, double>{
           {"etcd_server_has_leader", 1},
           {"etcd_server_is_leader", 1},
           {"etcd_server_is_learner", 0},
           {"etcd_server_id{server_id=\"8e9e05c52164694d\"}", 1},
           {StrCat("etcd_server_version{server_version=\"", kServerVersion, "\"}"), 1},
           {"etcd_cluster_version{cluster_version=\"3.7\"}", 1},
           {"etcd_server_feature_enabled{name=\"AllBeta\",stage=\"BETA\"}", 1},
           {"etcd_server_quota_backend_bytes", 65536},
           {"etcd_server_proposals_pending", 0},
           {"etcd_network_known_peers{Local=\"8e9e05c52164694d\",Remote=\"8e9e05c52164694d\"}", 1},
           {"etcd_debugging_mvcc_keys_total", 2},
           {"etcd_debugging_mvcc_current_revision", 4},
           {"etcd_debugging_mvcc_compact_revision", 3},
           {"etcd_mvcc_db_open_read_transactions", 0},
           {"kvorum_apply_queue_length", 0},
           {"kvorum_watch_queue_length", 0}}) {
    EXPECT_THAT(values, Contains(Pair(series, value)));
  }
  EXPECT_EQ(values.at("etcd_server_proposals_applied_total"),
            values.at("etcd_server_proposals_committed_total"));
  EXPECT_GT(values.at("etcd_mvcc_db_total_size_in_bytes"), 0);
  EXPECT_GT(values.at("kvorum_mvcc_index_bytes"), 0);
}

TEST_F(MemberMetricsTest, ExportsDiskUsageAndFreeSpace) {
  member_.config.wal_dir = "/log";
  member_.OpenAndWaitReady();
  member_.env.SetFreeBytes(123'456'789);
  member_.clock.Advance(DiskUsage::kInterval);
  member_.StepUntilIdle();
  const auto values = Values();
  const auto used = [&](const std::string& part) {
    return values.at("kvorum_disk_used_bytes{part=\"" + part + "\"}");
  };
  EXPECT_GE(used("wal"), static_cast<double>(wal::kSegmentBytes));
  EXPECT_EQ(used("snap"), 0);
  EXPECT_GT(used("store"), 0);
  EXPECT_LT(used("store"), static_cast<double>(wal::kSegmentBytes)) << "without the log";
  EXPECT_EQ(values.at("kvorum_disk_free_bytes{part=\"data\"}"), 123'456'789);
  EXPECT_EQ(values.at("kvorum_disk_free_bytes{part=\"wal\"}"), 123'456'789);
}

TEST_F(MemberMetricsTest, AFileSystemWithoutCapacityHasNoFreeSpaceMetric) {
  member_.env.SetFreeBytes(Env::kUnlimitedBytes);
  member_.OpenAndWaitReady();
  member_.clock.Advance(DiskUsage::kInterval);
  member_.StepUntilIdle();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  EXPECT_FALSE(Values().contains("kvorum_disk_free_bytes{part=\"data\"}"));
}

TEST_F(MemberMetricsTest, CountsWritesAtEachStage) {
  member_.OpenAndWaitReady();
  auto before = Values();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  EXPECT_EQ(member_.Put("a", "1", /*lease=*/99), Error::kLeaseNotFound);
  EXPECT_EQ(member_.Put("big", std::string(member_.config.max_request_bytes, 'x')),
            Error::kRequestTooLarge);
  auto after = Values();
  const auto change = [&](const std::string& series) { return after[series] - before[series]; };
  const std::string request = "etcd_server_request_duration_seconds_count";
  EXPECT_EQ(change(request + "{success=\"true\",type=\"Put\"}"), 2) << "a refusal, too, is applied";
  EXPECT_EQ(change(request + "{success=\"false\",type=\"Put\"}"), 1);
  const std::string apply = "etcd_server_apply_duration_seconds_count{op=\"Put\",";
  EXPECT_EQ(change(apply + "success=\"true\",version=\"v3\"}"), 1);
  EXPECT_EQ(change(apply + "success=\"false\",version=\"v3\"}"), 1);
  EXPECT_EQ(change("etcd_mvcc_put_total"), 1);
  EXPECT_EQ(change("etcd_debugging_mvcc_total_put_size_in_bytes"), 2);
  EXPECT_EQ(change("etcd_server_proposals_failed_total"), 0);
  EXPECT_GE(change("etcd_disk_wal_fsync_duration_seconds_count"), 1);
  EXPECT_GT(change("etcd_disk_wal_write_bytes_total"), 0);
  EXPECT_GE(change("etcd_disk_backend_commit_duration_seconds_count"), 2);
  EXPECT_EQ(change("kvorum_writes_total"), 2);
  EXPECT_EQ(change("kvorum_wal_queue_length"), 0);
}

TEST_F(MemberMetricsTest, ReportsWriteLatencyByStep) {
  member_.OpenAndWaitReady();
  auto before = Values();
  const auto call = member_.Start(MemberHarness::PutRequest("a", "1"));
  member_.clock.Advance(std::chrono::seconds(3));
  EXPECT_TRUE(member_.StepUntil([&] { return call->done(); }));
  auto after = Values();
  const auto seconds = [&](const std::string& step) {
    const std::string series = "kvorum_write_seconds_total{step=\"" + step + "\"}";
    return after[series] - before[series];
  };
  EXPECT_NEAR(seconds("agreement"), 3, 1e-6);
  EXPECT_NEAR(seconds("execution"), 0, 1e-6);
  EXPECT_NEAR(seconds("commit"), 0, 1e-6);
}

TEST_F(MemberMetricsTest, InternalProposalsAreNotCountedAsWrites) {
  ASSERT_OK(member_.Open());
  auto before = Values();
  ASSERT_TRUE(member_.StepUntil([&] { return member_.server->ready(); }));
  auto after = Values();
  const auto change = [&](const std::string& series) { return after[series] - before[series]; };
  ASSERT_GE(change("etcd_server_proposals_applied_total"), 2) << "attributes and cluster version";
  EXPECT_EQ(change("kvorum_writes_total"), 0);
  EXPECT_EQ(change("kvorum_write_seconds_total{step=\"agreement\"}"), 0);
}

TEST_F(MemberMetricsTest, ALeaderCountsLateHeartbeatsAndPromotions) {
  member_.OpenAndWaitReady();
  auto before = Values();
  for (const MemberChange::Kind kind :
       {MemberChange::Kind::kAddLearner, MemberChange::Kind::kPromote}) {
    member_.Change({.kind = kind, .id = MemberId(0x1234), .peer_urls = {"http://127.0.0.1:9"}});
  }
  member_.clock.Advance(std::chrono::seconds(1));
  member_.StepUntilIdle();
  auto after = Values();
  const auto change = [&](const std::string& series) { return after[series] - before[series]; };
  EXPECT_EQ(change("etcd_server_heartbeat_send_failures_total"), 1);
  EXPECT_EQ(change("etcd_server_learner_promote_successes"), 0);
  EXPECT_EQ(change("etcd_server_learner_promote_failures{Reason=\"etcdserver: can only promote a "
                   "learner member which is in sync with leader\"}"),
            1);
}

TEST_F(MemberMetricsTest, AbandonedWriteCountsAsFailed) {
  member_.OpenAndWaitReady();
  auto before = Values();
  const auto call = member_.Start(MemberHarness::PutRequest("a", "1"));
  EXPECT_EQ(Values()["etcd_server_proposals_pending"], 1);
  ASSERT_TRUE(member_.server->Abandon(call.get()));
  auto after = Values();
  EXPECT_EQ(after["etcd_server_proposals_pending"], 0);
  EXPECT_EQ(after["etcd_server_proposals_failed_total"],
            before["etcd_server_proposals_failed_total"] + 1);
}

TEST_F(MemberMetricsTest, AnAlarmIsShownUntilItIsDisarmed) {
  member_.OpenAndWaitReady();
  const std::string series =
      "etcd_debugging_server_alarms{alarm_type=\"NOSPACE\",server_id=\"8e9e05c52164694d\"}";
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.mutable_alarm()->set_memberid(member_.server->member_id().value());
  request.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  member_.Do(request);
  EXPECT_EQ(Values()[series], 1);
  request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  member_.Do(request);
  EXPECT_EQ(Values()[series], 0);
}

TEST_F(MemberMetricsTest, ReadsAreCounted) {
  member_.OpenAndWaitReady();
  member_.Put("a", "1");
  auto before = Values();
  member_.Get("a");
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  RangeResult result;
  ASSERT_TRUE(member_.server->RangeInMemory(request, &result).has_value());
  request.set_revision(1000);
  ASSERT_EQ(member_.server->RangeInMemory(request, &result), Error::kFutureRevision);
  auto after = Values();
  const auto change = [&](const std::string& series) { return after[series] - before[series]; };
  EXPECT_EQ(change("etcd_mvcc_range_total"), 3);
  EXPECT_EQ(change("etcd_server_range_duration_seconds_count{success=\"true\"}"), 2);
  EXPECT_EQ(change("etcd_server_range_duration_seconds_count{success=\"false\"}"), 1);
}

TEST_F(MemberMetricsTest, ExportsEtcdMetricsThatAreNeverUpdated) {
  member_.OpenAndWaitReady();
  const auto values = Values();
  EXPECT_THAT(values, Contains(Key("etcd_debugging_store_watchers")));
  EXPECT_THAT(values, Contains(Key("etcd_snap_db_fsync_duration_seconds_count")));
}

TEST(OperationCountsTest, TwoOperationsAreATxn) {
  const uint64_t txns = mvcc::txn_total.value();
  const uint64_t deletes = mvcc::delete_total.value();
  mvcc::OperationCounts counts{.deletes = 1};
  counts.AddToTotals();
  EXPECT_EQ(mvcc::txn_total.value(), txns);
  counts = {.ranges = 1, .deletes = 1};
  counts.AddToTotals();
  EXPECT_EQ(mvcc::txn_total.value(), txns + 1);
  EXPECT_EQ(mvcc::delete_total.value(), deletes + 2);
  counts.AddToTotals();
  EXPECT_EQ(mvcc::delete_total.value(), deletes + 2) << "what was added is not added again";
}

}  // namespace
}  // namespace kvorum::server
