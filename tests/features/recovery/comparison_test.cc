#include "features/recovery/comparison.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::recovery {
namespace {

using testing::ContainsRegex;
using testing::HasSubstr;

// Five voters, of which only the local one runs.
class SurvivorComparisonTest : public testing::Test {
 protected:
  SurvivorComparisonTest() {
    for (uint64_t i = 0; i < 5; ++i) {
      members_.push_back({.info = {.id = MemberId(i + 1), .name = "m" + std::to_string(i)}});
    }
    Runs(0, 5, 100);
  }
  Position& Runs(size_t i, uint64_t term, uint64_t index) {
    members_[i].position = Position{.last = {.term = Term(term), .index = Index(index)}};
    return *members_[i].position;
  }
  std::string Verdict() const { return Judge(members_).ToString(); }

  Comparison members_;
};

TEST_F(SurvivorComparisonTest, ComparesTheTermAndThenTheIndex) {
  EXPECT_EQ(Verdict(), "OK");
  Runs(1, 4, 200);
  EXPECT_EQ(Verdict(), "OK");
  Runs(1, 5, 100);
  EXPECT_EQ(Verdict(), "OK");
  Runs(1, 5, 101);
  EXPECT_THAT(Verdict(), ContainsRegex("m1 .* has newer data"));
  Runs(2, 6, 50);
  members_[2].info.is_learner = true;
  EXPECT_THAT(Verdict(), ContainsRegex("m2 .* has newer data"));
}

TEST_F(SurvivorComparisonTest, AMajorityCountsOnlyMembersThatVote) {
  Runs(1, 5, 100);
  Runs(2, 5, 100).fenced = true;
  EXPECT_EQ(Verdict(), "OK");
  Runs(2, 5, 100);
  EXPECT_THAT(Verdict(), HasSubstr("a quorum exists"));
  members_[2].info.is_learner = true;
  EXPECT_EQ(Verdict(), "OK");
}

TEST_F(SurvivorComparisonTest, AQuarantinedMemberIsNeitherRecommendedNorPartOfAQuorum) {
  Runs(1, 5, 100);
  Runs(2, 5, 101).quarantined = true;
  EXPECT_EQ(Verdict(), "OK");
  EXPECT_THAT(members_[2].Describe(), HasSubstr("QUARANTINED"));
  std::swap(members_[0], members_[2]);
  EXPECT_EQ(Verdict(), "OK") << "the operator may choose its data";
}

TEST_F(SurvivorComparisonTest, APeerMayReachAQuorumThatThisMemberCannot) {
  Runs(1, 5, 100).has_leader = true;
  EXPECT_THAT(Verdict(), HasSubstr("UNAVAILABLE: a quorum exists"));
  Runs(2, 5, 100);
  EXPECT_THAT(Verdict(), HasSubstr("FAILED_PRECONDITION: a quorum exists"));
}

TEST_F(SurvivorComparisonTest, RefusesAnotherRunAnUnknownPositionAndAnEmptyMember) {
  Runs(1, 4, 1).recovering = true;
  EXPECT_THAT(Verdict(), HasSubstr("another recovery is in progress on m1"));
  members_[1].position = absl::UnimplementedError("etcd");
  EXPECT_THAT(Verdict(), ContainsRegex("m1 .* may have newer data"));
  Runs(0, 0, 0);
  Runs(1, 0, 0);
  EXPECT_THAT(Verdict(), HasSubstr("no data"));
}

TEST_F(SurvivorComparisonTest, AConfirmationCoversOnlyWhatTheOperatorSaw) {
  const Comparison alone = members_;
  Runs(1, 5, 90);
  const Comparison two = members_;
  EXPECT_TRUE(CheckStillConfirmed(two, two).ok());
  EXPECT_FALSE(CheckStillConfirmed(two, alone).ok());
  EXPECT_FALSE(CheckStillConfirmed(alone, two).ok());
  Runs(0, 6, 101);
  EXPECT_FALSE(CheckStillConfirmed(two, members_).ok());
}

TEST(SurvivorPositionTest, ParsesItsEncodingAndRejectsOtherText) {
  const std::string json = R"({"cluster":18446744073709551615,"fenced":true,"has_leader":true,)"
                           R"("id":2,"index":4,"quarantined":true,"recovering":true,"term":3})";
  EXPECT_EQ(Position::Parse(json).value().Encode(), json);
  for (const char* const text : {"", "[]", "{}", R"({"cluster":1,"id":2,"term":-3,"index":4})"}) {
    EXPECT_FALSE(Position::Parse(text).ok()) << text;
  }
}

}  // namespace
}  // namespace kvorum::recovery
