#include "tests/sim/check/commit_checker.h"

#include "tests/sim/check/history_fixture.h"

namespace kvorum::sim {
namespace {

// Member 1 leads three voters in term 2. They have all synced and committed index 5.
class CommitCheckerTest : public testing::Test {
 protected:
  CommitCheckerTest() {
    for (uint64_t member = 1; member <= 3; ++member) Report(member, 5, 0);
    for (uint64_t member = 1; member <= 3; ++member) Report(member, 5, 5);
  }

  void Report(uint64_t member, uint64_t synced, uint64_t committed, uint64_t term = 2) {
    checker_.OnLogState({.member = MemberId(member),
                         .term = Term(term),
                         .leads = member == 1,
                         .synced = {.term = Term(2), .index = Index(synced)},
                         .committed = {.term = Term(2), .index = Index(committed)},
                         .voters = voters_});
  }
  void Send(raft::MessageType type, uint64_t from, uint64_t index, const char* context = "") {
    checker_.OnMessageSent({.type = type,
                            .from = MemberId(from),
                            .term = Term(2),
                            .index = Index(index),
                            .entries = {{.data = SharedBytes(std::string(context))}}});
  }

  std::vector<MemberId> voters_ = {MemberId(1), MemberId(2), MemberId(3)};
  Violations found_;
  CommitChecker checker_{&found_};
};

TEST_F(CommitCheckerTest, AcceptsAFollowerThatCommitsAheadOfTheLeader) {
  Report(1, 7, 5);
  Report(2, 7, 7);
  EXPECT_THAT(found_, testing::IsEmpty());
}

TEST_F(CommitCheckerTest, AcceptsALeaderThatCommitsBeforeItsOwnSync) {
  Send(raft::MessageType::kAppResp, 2, 7);
  Send(raft::MessageType::kAppResp, 3, 7);
  Report(1, 5, 7);
  EXPECT_THAT(found_, testing::IsEmpty());
}

TEST_F(CommitCheckerTest, RejectsAFollowerThatCommitsBeforeTheLeadersSync) {
  Report(1, 6, 5);
  Report(2, 7, 7);
  EXPECT_THAT(found_, Violates("commit quorum", "member 2 committed index 7"));
}

TEST_F(CommitCheckerTest, CountsTheLeadersVotersAndNotTheFollowers) {
  voters_.push_back(MemberId(4));
  Report(1, 7, 5);
  voters_.pop_back();
  Report(2, 7, 7);
  EXPECT_THAT(found_, Violates("commit quorum", "member 2 committed index 7"));
}

TEST_F(CommitCheckerTest, RejectsAReadIndexBelowAFollowersCommit) {
  Send(raft::MessageType::kReadIndex, 3, 0, "before");
  Report(1, 7, 5);
  Report(2, 7, 7);
  Send(raft::MessageType::kReadIndex, 3, 0, "after");
  Send(raft::MessageType::kReadIndexResp, 1, 5, "before");
  EXPECT_THAT(found_, testing::IsEmpty());
  Send(raft::MessageType::kReadIndexResp, 1, 5, "after");
  EXPECT_THAT(found_, Violates("read index", "index 7 was committed"));
}

TEST_F(CommitCheckerTest, AcceptsAStaleReadIndexThatTheFollowerIgnores) {
  Report(3, 5, 5, /*term=*/3);
  Send(raft::MessageType::kReadIndex, 3, 0, "read");
  Send(raft::MessageType::kReadIndexResp, 1, 4, "read");
  EXPECT_THAT(found_, testing::IsEmpty());
}

}  // namespace
}  // namespace kvorum::sim
