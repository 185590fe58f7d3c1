#include "features/join/service/stop.h"

#include <gtest/gtest.h>

#include "tests/features/join/fixture.h"

namespace kvorum::join {
namespace {

// Member 1 is stopping, and the server at the URL of member 9 is a spare.
class StopTest : public testing::Test {
 protected:
  StopTest() { Reset(3); }

  void Reset(uint64_t voters) {
    self_ = {.phase = Phase::kRunning, .id = MemberId(1), .leader = MemberId(1), .size = voters};
    for (uint64_t n = 1; n <= voters; ++n) self_.members.push_back(StartedMember(n));
    responses_.clear();
    for (uint64_t n = 2; n <= voters; ++n) {
      responses_[UrlOf(n)] = Response{.sender = self_, .same_token = true};
      StateOf(n).id = MemberId(n);
    }
    responses_[UrlOf(9)] = Response{.sender = {.id = MemberId(9)}, .same_token = true};
  }
  State& StateOf(uint64_t n) { return responses_.at(UrlOf(n))->sender; }
  void Stop(uint64_t n) { responses_[UrlOf(n)] = absl::UnavailableError("connection refused"); }
  bool Stays() const { return QuorumStays(self_, responses_); }
  bool MayReplace() const { return MayReplaceVoter(self_, {UrlOf(9)}, responses_); }

  State self_;
  Responses responses_;
};

TEST_F(StopTest, AMinorityStopsAtOnce) {
  EXPECT_TRUE(Stays());
  Stop(2);
  EXPECT_FALSE(Stays());
  Reset(5);
  Stop(2);
  EXPECT_TRUE(Stays());
  responses_.erase(UrlOf(3));
  EXPECT_FALSE(Stays());
}

TEST_F(StopTest, OnlyAVoterThatWillKeepVotingCounts) {
  const std::vector<void (*)(State&)> changes = {
      [](State& state) { state.stopping = true; }, [](State& state) { state.leader = MemberId(0); },
      [](State& state) { state.phase = Phase::kDamaged; },
      [](State& state) { state.id = MemberId(8); },
      [](State& state) { state.members.push_back(StartedMember(4)); }};
  for (size_t i = 0; i < changes.size(); ++i) {
    Reset(3);
    changes[i](StateOf(2));
    EXPECT_FALSE(Stays()) << i;
  }
}

TEST_F(StopTest, AVoterWithoutAutoJoinDelaysNoRestart) {
  responses_[UrlOf(2)] = absl::UnimplementedError("404");
  EXPECT_TRUE(Stays());
}

TEST_F(StopTest, WaitsFromTheSparesArrivalUntilTheRemoval) {
  Stop(2);
  StateOf(3).stopping = true;
  EXPECT_TRUE(MayReplace());
  self_.members.push_back(StartedMember(9));
  self_.members.back().is_learner = true;
  EXPECT_TRUE(MayReplace());
  self_.members.back().is_learner = false;
  StateOf(9).phase = Phase::kRunning;
  EXPECT_TRUE(MayReplace());
  self_.members.erase(self_.members.begin() + 1);
  EXPECT_FALSE(MayReplace()) << "the only spare has been used";
}

TEST_F(StopTest, DoesNotWaitWithoutAQuorumOrASpare) {
  Stop(2);
  Stop(3);
  EXPECT_FALSE(MayReplace());
  Reset(3);
  responses_.at(UrlOf(9))->same_token = false;
  EXPECT_FALSE(MayReplace());
  Stop(9);
  EXPECT_FALSE(MayReplace());
}

}  // namespace
}  // namespace kvorum::join
