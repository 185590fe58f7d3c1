// Tests a five-member cluster: it tolerates two failures but not three. Also tests a partition that
// isolates the leader and one follower.

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

constexpr size_t kMembers = 5;

class FiveMembersTest : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.OpenAndWaitReady(); }

  void Put(size_t i, const std::string& key, const std::string& value) {
    ASSERT_EQ(cluster_.Put(i, key, value), Error::kOk);
    acknowledged_[key] = value;
  }
  std::unique_ptr<TestCall> StartPut(size_t i, const std::string& key, const std::string& value) {
    auto call = std::make_unique<TestCall>();
    cluster_.at(i).Propose(
        std::make_unique<etcdserverpb::InternalRaftRequest>(MemberHarness::PutRequest(key, value)),
        TimePoint::max(), call.get());
    return call;
  }
  // Returns `count` running members. If the leader is included, it comes last.
  std::vector<size_t> Some(size_t count, bool with_leader) {
    const size_t leader = cluster_.leader();
    std::vector<size_t> some;
    for (size_t i = 0; i < kMembers && some.size() + (with_leader ? 1 : 0) < count; ++i) {
      if (i != leader && cluster_.nodes[i]->server != nullptr) some.push_back(i);
    }
    if (with_leader) some.push_back(leader);
    return some;
  }
  // Returns the leader that `members` agree on.
  size_t LeaderAmong(const std::set<size_t>& members) {
    for (const size_t i : members) {
      bool agreed = true;
      for (const size_t other : members) {
        agreed &= cluster_.at(other).status().leader == cluster_.IdOf(i);
      }
      if (agreed) return i;
    }
    return kNobody;
  }
  void Reopen(const std::vector<size_t>& members) {
    for (const size_t i : members) ASSERT_OK(cluster_.Open(i));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  }
  // Checks that all members have every acknowledged write and the same history.
  void ExpectWhole() {
    for (size_t i = 0; i < kMembers; ++i) {
      for (const auto& [key, value] : acknowledged_) {
        EXPECT_EQ(cluster_.Get(i, key), value) << key << " at member " << i;
      }
      EXPECT_EQ(cluster_.HashKv(i), cluster_.HashKv(0)) << "member " << i;
    }
  }

  ClusterHarness cluster_{kMembers};
  std::map<std::string, std::string> acknowledged_;
};

TEST_F(FiveMembersTest, ToleratesTwoFailures) {
  Put(0, "before", "1");
  const std::vector<size_t> down = Some(2, /*with_leader=*/true);
  for (const size_t i : down) cluster_.Crash(i);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
  for (size_t i = 0; i < kMembers; ++i) {
    if (cluster_.nodes[i]->server != nullptr) Put(i, "at " + std::to_string(i), "1");
  }
  Reopen(down);
  ExpectWhole();
}

TEST_F(FiveMembersTest, ThreeFailuresLoseTheLeaderUntilOneMemberReturns) {
  Put(0, "before", "1");
  const std::vector<size_t> down = Some(3, /*with_leader=*/false);
  const size_t left = cluster_.leader();
  for (const size_t i : down) cluster_.Crash(i);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() == kNobody; }));
  EXPECT_NE(cluster_.Put(left, "nobody", "1"), Error::kOk);
  TestWait read;
  cluster_.at(left).ReadIndex(TimePoint::max(), &read);
  ASSERT_TRUE(cluster_.StepUntil([&] { return read.done(); }));
  EXPECT_NE(read.error, Error::kOk);
  EXPECT_EQ(cluster_.leader(), kNobody);
  Reopen({down[0]});
  Put(down[0], "three of five", "1");
  Reopen({down[1], down[2]});
  Put(down[1], "all", "1");
  ExpectWhole();
}

TEST_F(FiveMembersTest, SurvivesAFullClusterRestart) {
  for (int i = 0; i < 20; ++i) Put(cluster_.leader(), "k" + std::to_string(i), "v");
  for (size_t i = 0; i < kMembers; ++i) cluster_.Crash(i);
  Reopen({0, 1, 2, 3, 4});
  ExpectWhole();
}

class CutOffLeaderTest : public FiveMembersTest {
 protected:
  // Partitions the leader and one follower from the other three members.
  void Split() {
    Put(0, "before", "1");
    old_ = cluster_.leader();
    follower_ = Some(1, /*with_leader=*/false)[0];
    for (size_t i = 0; i < kMembers; ++i) {
      if (i != old_ && i != follower_) majority_.insert(i);
    }
    cluster_.network.Split({cluster_.IdOf(old_), cluster_.IdOf(follower_)});
  }
  bool MajorityLeads() { return LeaderAmong(majority_) != kNobody; }
  void HealAndAgree() {
    cluster_.network.Split({});
    ASSERT_TRUE(cluster_.StepUntil([&] { return LeaderAmong({0, 1, 2, 3, 4}) != kNobody; }));
  }

  size_t old_ = 0;
  size_t follower_ = 0;
  std::set<size_t> majority_;
};

TEST_F(CutOffLeaderTest, TheMajorityElectsAnotherAndLosesNothing) {
  Split();
  const auto at_leader = StartPut(old_, "at the old leader", "1");
  const auto at_follower = StartPut(follower_, "at its follower", "1");
  ASSERT_TRUE(cluster_.StepUntil([&] { return MajorityLeads(); }));
  for (const size_t i : majority_) Put(i, "at " + std::to_string(i), "1");
  ASSERT_TRUE(cluster_.StepUntil([&] { return at_leader->done() && at_follower->done(); }));
  EXPECT_NE(at_leader->error, Error::kOk) << "two of five have it";
  EXPECT_NE(at_follower->error, Error::kOk);
  EXPECT_EQ(cluster_.at(old_).status().leader, MemberId(0)) << "it has stepped down";
  HealAndAgree();
  EXPECT_EQ(cluster_.Get(old_, "at the old leader"), std::nullopt)
      << "the majority's log went on without it";
  Put(old_, "after", "1");
  ExpectWhole();
}

// The pending writes are in the old leader's Raft log, and no other leader was elected meanwhile.
TEST_F(CutOffLeaderTest, WritesCommitAfterAShortPartition) {
  Split();
  const auto waiting = StartPut(old_, "waited", "1");
  cluster_.StepFor(std::chrono::milliseconds(200));
  EXPECT_FALSE(waiting->done());
  HealAndAgree();
  ASSERT_TRUE(cluster_.StepUntil([&] { return waiting->done(); }));
  ASSERT_EQ(waiting->error, Error::kOk);
  acknowledged_["waited"] = "1";
  ExpectWhole();
}

// Runs partitions of various lengths with writes on both sides. Each partition ends before the
// writes time out, so all of them must be acknowledged, and must persist.
TEST_F(CutOffLeaderTest, NothingAcknowledgedIsEverLost) {
  for (int round = 0; round < 8; ++round) {
    majority_.clear();
    Split();
    std::map<std::string, std::unique_ptr<TestCall>> calls;
    const auto put_everywhere = [&](const std::string& when) {
      for (size_t i = 0; i < kMembers; ++i) {
        const std::string key = std::to_string(round) + when + std::to_string(i);
        calls[key] = StartPut(i, key, "v");
      }
    };
    put_everywhere(" at once at ");
    cluster_.StepFor(std::chrono::milliseconds(400 * round));
    put_everywhere(" later at ");
    cluster_.StepFor(std::chrono::milliseconds(100));
    HealAndAgree();
    ASSERT_TRUE(cluster_.StepUntil([&] {
      return std::all_of(calls.begin(), calls.end(),
                         [](const auto& c) { return c.second->done(); });
    }));
    for (const auto& [key, call] : calls) {
      ASSERT_EQ(call->error, Error::kOk) << key;
      acknowledged_[key] = "v";
    }
  }
  ExpectWhole();
}

}  // namespace
}  // namespace kvorum::server
