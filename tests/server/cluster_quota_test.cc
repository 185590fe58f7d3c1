// Tests space quotas in a cluster whose members have different quotas.

#include <gtest/gtest.h>

#include <string>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class ClusterQuotaTest : public ::testing::Test {
 protected:
  static constexpr size_t kLower = 2;
  ClusterQuotaTest() {
    cluster_.nodes[kLower]->config.quota_backend_bytes = 100'000;
    cluster_.OpenAndWaitReady();
    low_ = cluster_.IdOf(kLower);
  }
  Error PutAt(size_t i) { return cluster_.Put(i, "k" + std::to_string(puts_++), value_); }
  // Writes through a member that is still within its quota.
  void PutUntilRefused() {
    Error error = Error::kOk;
    for (int i = 0; i < 200 && error == Error::kOk; ++i) error = PutAt(0);
    EXPECT_EQ(error, Error::kNoSpace);
  }
  void ExpectAllRefuse() {
    for (size_t i = 0; i < 3; ++i) {
      ASSERT_EQ(cluster_.at(i).Alarms().size(), 1u) << "at member " << i;
      EXPECT_EQ(cluster_.at(i).Alarms()[0].memberid(), low_.value());
      EXPECT_EQ(cluster_.at(i).Alarms()[0].alarm(), etcdserverpb::NOSPACE);
      EXPECT_EQ(PutAt(i), Error::kNoSpace) << "at member " << i;
    }
  }
  void Disarm() {
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request->mutable_alarm()->set_memberid(low_.value());
    request->mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
    TestCall call;
    cluster_.at(0).Propose(std::move(request), TimePoint::max(), &call);
    ASSERT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    EXPECT_EQ(call.error, Error::kOk);
  }

  const std::string value_ = std::string(4000, 'x');
  ClusterHarness cluster_{3};
  MemberId low_;
  int puts_ = 0;
};

TEST_F(ClusterQuotaTest, LowestQuotaBlocksWritesClusterWideAcrossRestarts) {
  PutUntilRefused();
  ExpectAllRefuse();
  for (size_t i = 0; i < 3; ++i) cluster_.Crash(i);
  for (size_t i = 0; i < 3; ++i) ASSERT_OK(cluster_.Open(i));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ExpectAllRefuse();
}

// Disarming frees no space. The next write raises the alarm again, and is still applied.
TEST_F(ClusterQuotaTest, AlarmDisarmedWithoutSpaceIsRaisedAgain) {
  PutUntilRefused();
  Disarm();
  for (size_t i = 0; i < 3; ++i) EXPECT_TRUE(cluster_.at(i).Alarms().empty());
  PutUntilRefused();
  ExpectAllRefuse();
  EXPECT_EQ(cluster_.HashKv(0), cluster_.HashKv(kLower));
}

}  // namespace
}  // namespace kvorum::server
