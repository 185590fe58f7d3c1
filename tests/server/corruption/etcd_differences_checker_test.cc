#include "server/corruption/etcd_differences_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/corruption/checker_harness.h"

namespace kvorum::server {
namespace {

// This member is at revision 20, and its hash at each revision is that revision.
class EtcdDifferencesCheckerTest : public CheckerTest {
 protected:
  void SetUp() override { Run(checker_); }

  static Error OwnHashAt(Revision revision, etcdserverpb::HashKVResponse* response) {
    response->set_hash(static_cast<uint32_t>(revision.value()));
    response->set_compact_revision(10);
    return revision > Revision(20) ? Error::kFutureRevision : Error::kOk;
  }
  // Returns true if a check raises the alarm when the only peer responds with `hash`.
  bool RaisesAlarm(const std::optional<mvcc::CompactionHash>& hash) {
    peers_.responses[0] = {{.id = MemberId(2), .hash = hash}};
    alarms_.clear();
    checker_.Arm();
    Settle();
    Round(EtcdDifferencesChecker::kFirstInterval);
    return !alarms_.empty();
  }

  Error catch_up_ = Error::kOk;
  bool has_keys_ = true;
  EtcdDifferencesChecker checker_{{.peers = &peers_,
                                   .catch_up = [this](const OnDone& done) { done(catch_up_); },
                                   .run_on_pool =
                                       [](const auto& work) {
                                         work();
                                         return true;
                                       },
                                   .hash = OwnHashAt,
                                   .has_keys = [this](Revision) { return has_keys_; },
                                   .raise_corrupt = [this] { alarms_.push_back(1); }}};
};

TEST_F(EtcdDifferencesCheckerTest, RaisesTheAlarmOnlyOnProof) {
  EXPECT_FALSE(RaisesAlarm(HashOf(20, 20)));
  EXPECT_FALSE(RaisesAlarm(HashOf(15, 15))) << "the peer lags";
  EXPECT_FALSE(RaisesAlarm(HashOf(99, 20, 12))) << "the peer is at another compaction";
  EXPECT_FALSE(RaisesAlarm(std::nullopt));
  EXPECT_TRUE(RaisesAlarm(HashOf(99, 15)));
  EXPECT_TRUE(RaisesAlarm(HashOf(21, 21)));
  catch_up_ = Error::kTimeout;
  EXPECT_FALSE(RaisesAlarm(HashOf(21, 21))) << "this member may lag";
}

TEST_F(EtcdDifferencesCheckerTest, DoesNotCompareHashesOfAnEmptyKeyspace) {
  has_keys_ = false;
  EXPECT_FALSE(RaisesAlarm(HashOf(99, 15)));
  EXPECT_TRUE(RaisesAlarm(HashOf(21, 21))) << "the peer has a write that this member lacks";
}

TEST_F(EtcdDifferencesCheckerTest, ChecksOnlyOnceArmedAndThenBacksOff) {
  Round(std::chrono::hours(1));
  EXPECT_THAT(peers_.asked, testing::IsEmpty());
  checker_.Arm();
  Settle();
  for (int second = 0; second < 15; ++second) Round(std::chrono::seconds(1));
  EXPECT_EQ(peers_.asked.size(), 4u) << "after 1, 3, 7 and 15 s";
  for (int i = 0; i < 20; ++i) Round(EtcdDifferencesChecker::kMaxInterval);
  EXPECT_EQ(peers_.asked.size(), 24u);
}

}  // namespace
}  // namespace kvorum::server
