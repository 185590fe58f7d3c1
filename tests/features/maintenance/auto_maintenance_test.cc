// Tests --auto-maintenance in a cluster of three members on a manual clock.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/metrics/metrics.h"
#include "features/maintenance/attach.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::maintenance {
namespace {

class AutoMaintenanceTest : public ::testing::Test {
 protected:
  static constexpr int64_t kQuota = 200'000;
  static constexpr int kValueBytes = 4000;
  // Many times as long as the members need to act.
  static constexpr Duration kAmpleTime = std::chrono::seconds(20);

  AutoMaintenanceTest() {
    cluster_.attach = [](size_t, const server::ExtensionHost& host) {
      Attach(host);
      return absl::OkStatus();
    };
    cluster_.Configure([](server::Config* config) {
      config->reclaims_space = true;
      config->quota_backend_bytes = kQuota;
    });
  }
  void SetRetention(const std::string& mode, const std::string& retention) {
    for (const auto& node : cluster_.nodes) {
      node->config.auto_compaction_mode = mode;
      node->config.auto_compaction_retention = retention;
    }
  }

  static uint64_t Actions(const std::string& action, const std::string& result = "success") {
    return metrics::Default()
        .AddCounter("kvorum_auto_maintenance_actions_total",
                    "The number of actions taken by --auto-maintenance.",
                    {{"action", action}, {"result", result}})
        .value();
  }
  server::Error Overwrite() { return cluster_.Put(0, "key", std::string(kValueBytes, 'x')); }
  void OverwriteUntilAlarm() {
    for (int i = 0; i < 200 && !Has(etcdserverpb::NOSPACE); ++i) (void)Overwrite();
    ASSERT_TRUE(Has(etcdserverpb::NOSPACE));
  }
  void Propose(etcdserverpb::InternalRaftRequest request) {
    ASSERT_EQ(Send(0, std::move(request)), server::Error::kOk);
  }
  void CompactAll() {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_compaction()->set_revision(cluster_.at(0).revision().value());
    Propose(std::move(request));
  }
  void Raise(etcdserverpb::AlarmType type, uint64_t member) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    request.mutable_alarm()->set_memberid(member);
    request.mutable_alarm()->set_alarm(type);
    Propose(std::move(request));
  }
  static etcdserverpb::InternalRaftRequest Claim(int64_t version, const std::string& value) {
    etcdserverpb::InternalRaftRequest request;
    etcdserverpb::Compare* const compare = request.mutable_txn()->add_compare();
    compare->set_key("compact_rev_key");
    compare->set_target(etcdserverpb::Compare::VERSION);
    compare->set_version(version);
    etcdserverpb::PutRequest* const put =
        request.mutable_txn()->add_success()->mutable_request_put();
    put->set_key(compare->key());
    put->set_value(value);
    request.mutable_txn()->add_failure()->mutable_request_range()->set_key(compare->key());
    return request;
  }
  void Begin(size_t member, etcdserverpb::InternalRaftRequest request, server::TestCall* call) {
    cluster_.at(member).Propose(
        std::make_unique<etcdserverpb::InternalRaftRequest>(std::move(request)), TimePoint::max(),
        call);
  }
  server::Error Send(size_t member, etcdserverpb::InternalRaftRequest request,
                     etcdserverpb::TxnResponse* response = nullptr) {
    server::TestCall call;
    Begin(member, std::move(request), &call);
    EXPECT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    if (response != nullptr && call.error == server::Error::kOk) {
      *response = std::get<etcdserverpb::TxnResponse>(call.response);
    }
    return call.error;
  }
  bool Has(etcdserverpb::AlarmType type) { return cluster_.at(0).state().alarms().Any(type); }
  int64_t Size(size_t i) { return cluster_.at(i).status().db_size_bytes; }
  Revision Compacted() { return cluster_.at(0).state().store()->compacted_revision(); }
  bool AwaitDefragmented(size_t i) {
    return cluster_.StepUntil([&] { return Size(i) < kQuota / 4; });
  }
  bool AwaitDisarm() {
    return cluster_.StepUntil([this] { return !Has(etcdserverpb::NOSPACE); });
  }
  void ExpectAlarmPersists() {
    const uint64_t disarms = Actions("disarm");
    cluster_.StepFor(kAmpleTime);
    EXPECT_TRUE(Has(etcdserverpb::NOSPACE));
    EXPECT_EQ(Actions("disarm"), disarms);
  }

  server::ClusterHarness cluster_{3};
};

TEST_F(AutoMaintenanceTest, CompactsEarlySoThatSteadyWritesNeverFail) {
  constexpr int kRetention = 10;
  SetRetention("revision", std::to_string(kRetention));
  cluster_.OpenAndWaitReady();
  const uint64_t compactions = Actions("compact");
  for (int i = 0; i < 3 * kQuota / kValueBytes; ++i) {
    ASSERT_EQ(Overwrite(), server::Error::kOk) << "write " << i;
    cluster_.StepFor(std::chrono::milliseconds(200));
    server::WaitForRocksDbJobs();
    ASSERT_LE(Compacted().value(), std::max<int64_t>(0, i + 2 - kRetention));
  }
  EXPECT_GT(Actions("compact"), compactions);
}

TEST_F(AutoMaintenanceTest, KeepsTheRetentionPeriodEvenDuringAnAlarm) {
  SetRetention("periodic", "60s");
  cluster_.OpenAndWaitReady();
  const TimePoint first_write = cluster_.clock.Now();
  OverwriteUntilAlarm();
  ASSERT_TRUE(cluster_.StepUntil([this] { return Compacted() > Revision(1); }));
  const Duration age = cluster_.clock.Now() - first_write;
  EXPECT_GE(age, std::chrono::seconds(60));
  EXPECT_LT(age, std::chrono::seconds(90)) << "the regular schedule would take 120 s";
  ASSERT_TRUE(AwaitDisarm());
  EXPECT_EQ(Overwrite(), server::Error::kOk);
}

TEST_F(AutoMaintenanceTest, NeverCompactsWithoutARetention) {
  cluster_.OpenAndWaitReady();
  const Revision never = Compacted();
  const uint64_t defragmentations = Actions("defragment");
  OverwriteUntilAlarm();
  ExpectAlarmPersists();
  EXPECT_EQ(Compacted(), never);
  EXPECT_EQ(Actions("defragment"), defragmentations) << "it would free nothing";
  CompactAll();
  ASSERT_TRUE(AwaitDisarm());
  EXPECT_EQ(Overwrite(), server::Error::kOk);
  cluster_.StepFor(kAmpleTime);
  EXPECT_EQ(Actions("defragment"), defragmentations + 3);
}

// The first claim of a restarted API server fails its comparison, and yields the key's version and
// the revision that the second round compacts.
TEST_F(AutoMaintenanceTest, LetsARestartedApiServerCompactDuringTheAlarm) {
  cluster_.OpenAndWaitReady();
  ASSERT_EQ(Send(0, Claim(0, "0")), server::Error::kOk);
  const Revision never = Compacted();
  OverwriteUntilAlarm();
  etcdserverpb::TxnResponse response;
  ASSERT_EQ(Send(1, Claim(0, "0"), &response), server::Error::kOk);
  ASSERT_FALSE(response.succeeded());
  const int64_t version = response.responses(0).response_range().kvs(0).version();
  const int64_t noted = response.header().revision();
  ExpectAlarmPersists();

  ASSERT_EQ(Send(2, Claim(version, std::to_string(noted)), &response), server::Error::kOk);
  ASSERT_TRUE(response.succeeded());
  ExpectAlarmPersists();
  EXPECT_EQ(Compacted(), never) << "only the API server chooses a revision";
  etcdserverpb::InternalRaftRequest compaction;
  compaction.mutable_compaction()->set_revision(noted);
  Propose(std::move(compaction));
  ASSERT_TRUE(AwaitDisarm());
  EXPECT_EQ(Overwrite(), server::Error::kOk);
}

TEST_F(AutoMaintenanceTest, AdmitsNoOtherWriteWithAClaim) {
  // The other members have space, so they propose their clients' writes.
  cluster_.nodes[2]->config.quota_backend_bytes = kQuota / 2;
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  etcdserverpb::InternalRaftRequest put;
  put.mutable_put()->set_key("other");
  for (size_t claimant = 0; claimant < 3; ++claimant) {
    const Revision before = cluster_.at(0).revision();
    server::TestCall earlier[3], later[3], claim;
    for (size_t i = 0; i < 3; ++i) Begin(i, put, &earlier[i]);
    Begin(claimant, Claim(static_cast<int64_t>(claimant), "1"), &claim);
    for (size_t i = 0; i < 3; ++i) Begin(i, put, &later[i]);
    ExpectAlarmPersists();
    EXPECT_EQ(claim.error, server::Error::kOk);
    for (size_t i = 0; i < 3; ++i) {
      EXPECT_EQ(earlier[i].error, server::Error::kNoSpace);
      EXPECT_EQ(later[i].error, server::Error::kNoSpace);
      EXPECT_EQ(cluster_.at(i).revision(), before + 1);
    }
  }
}

TEST_F(AutoMaintenanceTest, ExemptsOnlyExactClaimsAndAtALimitedRate) {
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  EXPECT_EQ(Send(0, Claim(0, std::string(20, '1'))), server::Error::kNoSpace);
  EXPECT_EQ(Send(0, Claim(0, "text")), server::Error::kNoSpace);
  etcdserverpb::InternalRaftRequest second_put = Claim(0, "1");
  second_put.mutable_txn()->add_success()->mutable_request_put()->set_key("other");
  EXPECT_EQ(Send(0, second_put), server::Error::kNoSpace);
  etcdserverpb::InternalRaftRequest put_on_failure = Claim(7, "1");
  put_on_failure.mutable_txn()->mutable_failure(0)->mutable_request_put()->set_key("other");
  EXPECT_EQ(Send(0, put_on_failure), server::Error::kNoSpace);

  EXPECT_EQ(Send(0, Claim(0, "1")), server::Error::kOk);
  EXPECT_EQ(Send(0, Claim(1, "1")), server::Error::kNoSpace);
  cluster_.StepFor(server::kClaimExemptionInterval);
  EXPECT_EQ(Send(0, Claim(1, "1")), server::Error::kOk);
}

TEST_F(AutoMaintenanceTest, AdmitsAClaimWhileDiskSpaceIsLow) {
  cluster_.OpenAndWaitReady();
  cluster_.nodes[0]->env.SetFreeBytes(0);  // The WAL then releases its spare segment.
  cluster_.StepFor(kAmpleTime);
  cluster_.nodes[0]->env.SetFreeBytes(server::DiskSpaceGuard::kReservedBytes / 2);
  cluster_.StepFor(kAmpleTime);
  ASSERT_EQ(Overwrite(), server::Error::kNoSpace);
  EXPECT_EQ(Send(0, Claim(0, "0")), server::Error::kOk);
}

TEST_F(AutoMaintenanceTest, DoesNothingWithoutTheFlag) {
  cluster_.Configure([](server::Config* config) { config->reclaims_space = false; });
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  EXPECT_EQ(Send(0, Claim(0, "0")), server::Error::kNoSpace);
  CompactAll();
  ExpectAlarmPersists();
  EXPECT_GT(Size(0), kQuota * 9 / 10);
}

TEST_F(AutoMaintenanceTest, DefragmentsUnusedSpaceOnEveryMember) {
  cluster_.OpenAndWaitReady();
  while (Size(0) < kQuota / 2) ASSERT_EQ(Overwrite(), server::Error::kOk);
  CompactAll();
  for (size_t i = 0; i < 3; ++i) EXPECT_TRUE(AwaitDefragmented(i));
}

TEST_F(AutoMaintenanceTest, TheSmallestQuotaDecides) {
  const size_t small = 2;
  cluster_.nodes[small]->config.quota_backend_bytes = kQuota / 2;
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  ExpectAlarmPersists();
  CompactAll();
  ASSERT_TRUE(AwaitDisarm());
  EXPECT_LT(Size(small), kQuota / 4);
}

TEST_F(AutoMaintenanceTest, WaitsForAMemberWithoutTheFlagToBeDefragmented) {
  cluster_.nodes[1]->config.reclaims_space = false;
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  CompactAll();
  ASSERT_TRUE(AwaitDefragmented(0) && AwaitDefragmented(2));
  ExpectAlarmPersists();
  cluster_.at(1).Defragment(server::NewInternalWait([](server::Error) {}));
  EXPECT_TRUE(AwaitDisarm());
}

TEST_F(AutoMaintenanceTest, WaitsForAnUnreachableMemberToReturn) {
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  cluster_.Crash(2);
  cluster_.StepFor(kAmpleTime);
  CompactAll();
  ASSERT_TRUE(AwaitDefragmented(0) && AwaitDefragmented(1));
  ExpectAlarmPersists();
  ASSERT_OK(cluster_.Open(2));
  ASSERT_TRUE(AwaitDisarm());
  EXPECT_LT(Size(2), kQuota / 4);
}

TEST_F(AutoMaintenanceTest, ClearsTheAlarmOfARemovedMember) {
  cluster_.OpenAndWaitReady();
  const MemberId removed = cluster_.IdOf(2);
  cluster_.Crash(2);
  cluster_.StepFor(kAmpleTime);
  Raise(etcdserverpb::NOSPACE, removed.value());
  ExpectAlarmPersists();
  ASSERT_EQ(cluster_.Change(0, {.kind = server::MemberChange::Kind::kRemove, .id = removed}),
            server::Error::kOk);
  EXPECT_TRUE(AwaitDisarm());
}

TEST_F(AutoMaintenanceTest, IgnoresALearnerThatHasNeverStarted) {
  cluster_.OpenAndWaitReady();
  cluster_.StepFor(kAmpleTime);
  ASSERT_EQ(cluster_.Change(0, {.kind = server::MemberChange::Kind::kAddLearner,
                                .peer_urls = {server::ClusterHarness::UrlOf(3)}}),
            server::Error::kOk);
  Raise(etcdserverpb::NOSPACE, cluster_.IdOf(0).value());
  EXPECT_TRUE(AwaitDisarm());
}

TEST_F(AutoMaintenanceTest, OneMemberClearsNoSpaceAndNeverCorrupt) {
  cluster_.OpenAndWaitReady();
  const uint64_t disarms = Actions("disarm");
  Raise(etcdserverpb::CORRUPT, cluster_.IdOf(1).value());
  Raise(etcdserverpb::NOSPACE, cluster_.IdOf(1).value());
  ASSERT_TRUE(AwaitDisarm());
  cluster_.StepFor(kAmpleTime);
  EXPECT_TRUE(Has(etcdserverpb::CORRUPT));
  EXPECT_EQ(Actions("disarm"), disarms + 1);
}

TEST_F(AutoMaintenanceTest, BacksOffWhileThereIsNoDiskSpaceToDefragment) {
  cluster_.OpenAndWaitReady();
  OverwriteUntilAlarm();
  const uint64_t failures = Actions("defragment", "failure");
  cluster_.nodes[1]->env.Inject({.op = FaultEnv::Op::kWrite,
                                 .and_all_after = true,
                                 .path_part = ".sst",
                                 .status = absl::ResourceExhaustedError("no space left")});
  CompactAll();
  ASSERT_TRUE(cluster_.StepUntil([&] { return Actions("defragment", "failure") > failures; }));
  ExpectAlarmPersists();
  EXPECT_LE(Actions("defragment", "failure"), failures + 5);
  cluster_.nodes[1]->env.ClearFaults();
  // RocksDB resumes on its own threads, which do not use the test's clock.
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!AwaitDisarm()) ASSERT_LT(std::chrono::steady_clock::now(), give_up);
}

}  // namespace
}  // namespace kvorum::maintenance
