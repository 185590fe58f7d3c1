// Tests that a member with one corrupt record is detected, both at run time and at startup.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using testing::HasSubstr;
using testing::Not;

class ClusterCorruptionTest : public ::testing::Test {
 protected:
  void Start(const std::function<void(Config*)>& configure) {
    cluster_.Configure(configure);
    cluster_.OpenAndWaitReady();
    Put("damaged later", "intact");
    for (int i = 0; i < 5; ++i) Put("k" + std::to_string(i), "v");
    follower_ = (cluster_.leader() + 1) % 3;
  }
  void Put(const std::string& key, const std::string& value) {
    ASSERT_EQ(cluster_.Put(cluster_.leader(), key, value), Error::kOk);
  }
  void Apply(const etcdserverpb::InternalRaftRequest& request) {
    TestCall call;
    cluster_.at(cluster_.leader())
        .Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(request), TimePoint::max(),
                 &call);
    ASSERT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    ASSERT_EQ(call.error, Error::kOk);
    cluster_.StepFor(std::chrono::milliseconds(300));
  }
  // Compacts the history, and waits until the leader has stored its hash.
  void Compact(Revision revision) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_compaction()->set_revision(revision.value());
    Apply(request);
    ASSERT_TRUE(cluster_.StepUntil([&] {
      const auto hashes = cluster_.at(cluster_.leader()).state().store()->compaction_hashes();
      return !hashes.empty() && hashes.back().revision == revision;
    }));
  }
  // Silently changes the value of one key revision.
  void Damage(size_t i) {
    cluster_.StepFor(std::chrono::milliseconds(300));
    mvcc::Backend& backend = cluster_.at(i).state().store()->backend();
    const auto rows = backend.NewIterator(mvcc::Bucket::kKey);
    for (; rows->Valid(); rows->Next()) {
      std::string row(rows->value());
      const size_t at = row.find("intact");
      if (at == std::string::npos) continue;
      row.replace(at, 6, "broken");
      backend.batch().Put(mvcc::Bucket::kKey, rows->key(), row);
    }
    Put("commits what is in the batches", "v");
    cluster_.StepFor(std::chrono::milliseconds(300));
  }
  std::vector<uint64_t> Corrupt() {
    std::vector<uint64_t> members;
    for (const etcdserverpb::AlarmMember& alarm : cluster_.at(follower_).Alarms()) {
      if (alarm.alarm() == etcdserverpb::CORRUPT) members.push_back(alarm.memberid());
    }
    return members;
  }
  // Restarts the follower and returns the log lines of its start.
  std::string Restart(Status* status) {
    cluster_.Stop(follower_);
    testing::internal::CaptureStderr();
    *status = cluster_.Open(follower_);
    return testing::internal::GetCapturedStderr();
  }

  ClusterHarness cluster_{3};
  size_t follower_ = 0;
};

void CheckOften(Config* config) { config->corrupt_check_time = std::chrono::seconds(2); }
void CheckAtStart(Config* config) { config->initial_corrupt_check = true; }

TEST_F(ClusterCorruptionTest, EqualMembersRaiseNoAlarm) {
  Start(CheckOften);
  for (int i = 0; i < 3; ++i) {
    Put("k", std::to_string(i));
    cluster_.StepFor(std::chrono::seconds(2));
  }
  EXPECT_TRUE(Corrupt().empty());
}

TEST_F(ClusterCorruptionTest, DetectsACorruptFollowerAndRejectsWrites) {
  Start(CheckOften);
  Damage(follower_);
  ASSERT_TRUE(cluster_.StepUntil([&] { return !Corrupt().empty(); }));
  cluster_.StepFor(std::chrono::seconds(3));
  EXPECT_EQ(Corrupt(), std::vector<uint64_t>{cluster_.IdOf(follower_).value()});
  EXPECT_EQ(cluster_.Put(cluster_.leader(), "a", "1"), Error::kCorrupt);
  EXPECT_EQ(cluster_.Get(cluster_.leader(), "k1"), "v");
}

// The leader cannot tell which member is corrupt, and blames a peer.
TEST_F(ClusterCorruptionTest, CorruptLeaderRaisesTheAlarmForAnotherMember) {
  Start(CheckOften);
  Damage(cluster_.leader());
  ASSERT_TRUE(cluster_.StepUntil([&] { return !Corrupt().empty(); }));
  EXPECT_NE(Corrupt()[0], cluster_.IdOf(cluster_.leader()).value());
}

TEST_F(ClusterCorruptionTest, SkipsAnUnreachableMember) {
  Start(CheckOften);
  cluster_.Stop((follower_ + 1) % 3 == cluster_.leader() ? (follower_ + 2) % 3
                                                         : (follower_ + 1) % 3);
  Damage(follower_);
  ASSERT_TRUE(cluster_.StepUntil([&] { return !Corrupt().empty(); }));
  EXPECT_EQ(Corrupt(), std::vector<uint64_t>{cluster_.IdOf(follower_).value()});
}

TEST_F(ClusterCorruptionTest, CompactionAtRevisionZeroNeitherRaisesNorHidesAnAlarm) {
  Start(CheckOften);
  Compact(Revision(0));
  cluster_.StepFor(std::chrono::seconds(5));
  ASSERT_TRUE(Corrupt().empty());
  Damage(follower_);
  cluster_.StepFor(std::chrono::seconds(5));
  EXPECT_THAT(Corrupt(), testing::ElementsAre(cluster_.IdOf(follower_).value()));
}

TEST_F(ClusterCorruptionTest, HealthyMemberPassesTheInitialCheck) {
  Start(CheckAtStart);
  Status status;
  const std::string lines = Restart(&status);
  ASSERT_OK(status);
  EXPECT_THAT(lines, HasSubstr("initial corruption checking passed; no corruption"));
  EXPECT_THAT(lines, Not(HasSubstr("remote-peer-id")));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
}

TEST_F(ClusterCorruptionTest, ADamagedMemberDoesNotStart) {
  Start(CheckAtStart);
  Damage(follower_);
  const std::string id = HexId(cluster_.IdOf(follower_));
  Status status;
  const std::string lines = Restart(&status);
  EXPECT_EQ(std::string(status.message()), id + " found data inconsistency with peers");
  EXPECT_THAT(lines, HasSubstr("found different hash values from remote peer"));
  EXPECT_THAT(lines, HasSubstr("checkInitialHashKV failed"));
  EXPECT_THAT(lines, Not(HasSubstr("bootstrap failed")));
  Put("goes on", "without it");
}

TEST_F(ClusterCorruptionTest, AMemberWithoutKeysStartsAfterItsPeersHaveCompacted) {
  Start(CheckAtStart);
  Compact(cluster_.at(cluster_.leader()).revision());
  etcdserverpb::InternalRaftRequest remove_all;
  remove_all.mutable_delete_range()->set_key(std::string(1, '\0'));
  remove_all.mutable_delete_range()->set_range_end(std::string(1, '\0'));
  Apply(remove_all);
  cluster_.Stop(follower_);
  Compact(cluster_.at(cluster_.leader()).revision());
  testing::internal::CaptureStderr();
  EXPECT_OK(cluster_.Open(follower_));
  EXPECT_THAT(testing::internal::GetCapturedStderr(), HasSubstr("ignored different hash values"));
}

TEST_F(ClusterCorruptionTest, AMemberThatIsAheadOfTheOthersStarts) {
  Start(CheckAtStart);
  Damage(follower_);
  mvcc::WriteTxn txn = cluster_.at(follower_).state().store()->Begin();
  txn.Put("b", "only here", LeaseId(0));
  txn.End();
  Put("commits what is in the batch", "v");
  cluster_.StepFor(std::chrono::milliseconds(300));
  Status status;
  const std::string lines = Restart(&status);
  EXPECT_OK(status) << "nobody can compare";
  EXPECT_THAT(lines, HasSubstr("cannot fetch hash from slow remote peer"));
}

TEST_F(ClusterCorruptionTest, StartsWithoutReachablePeers) {
  Start(CheckAtStart);
  for (size_t i = 0; i < 3; ++i) cluster_.Stop(i);
  testing::internal::CaptureStderr();
  EXPECT_OK(cluster_.Open(0));
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              HasSubstr("initial corruption checking passed; no corruption"));
}

TEST_F(ClusterCorruptionTest, ANewMemberHasNothingToCompare) {
  testing::internal::CaptureStderr();
  Start(CheckAtStart);
  EXPECT_THAT(testing::internal::GetCapturedStderr(), Not(HasSubstr("corruption check")));
}

}  // namespace
}  // namespace kvorum::server
