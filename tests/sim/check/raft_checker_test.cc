#include "tests/sim/check/raft_checker.h"

#include "tests/sim/check/history_fixture.h"

namespace kvorum::sim {
namespace {

using testing::IsEmpty;

// Member 1 leads term 2 and has committed and applied index 5, which member 2 has acknowledged.
class RaftCheckerTest : public testing::Test {
 protected:
  struct Log {
    uint64_t term = 0;
    uint64_t commit = 0;
    uint64_t last = 0;
    uint64_t vote = 0;
  };

  RaftCheckerTest() {
    for (uint64_t member = 1; member <= 3; ++member) Restart(member, {1, 3, 3});
    Follow(2, {2, 3, 3, 1});
    Vote(2, 1, 2);
    Lead(1, {2, 3, 5});
    Append(1, 2, {Term(1), Index(3)}, {{2, ""}, {2, "x"}});
    Acknowledge(2, 2, 5);
    Lead(1, {2, 5, 5});
    checker_.OnApplied(MemberId(1), {Term(2), Index(5)});
  }

  static raft::BasicStatus StatusOf(uint64_t member, raft::Role role, const Log& log) {
    return {.id = MemberId(member),
            .hard_state = {Term(log.term), MemberId(log.vote), Index(log.commit)},
            .soft_state = {.role = role},
            .last_index = Index(log.last)};
  }
  void Restart(uint64_t member, const Log& log) {
    checker_.OnStopped(MemberId(member));
    checker_.OnStarted(StatusOf(member, raft::Role::kFollower, log));
  }
  void Follow(uint64_t member, const Log& log) {
    checker_.OnStatus(StatusOf(member, raft::Role::kFollower, log));
  }
  void Lead(uint64_t member, const Log& log) {
    checker_.OnStatus(StatusOf(member, raft::Role::kLeader, log));
  }
  void Send(raft::MessageType type, uint64_t from, uint64_t to, uint64_t term, uint64_t index) {
    checker_.OnMessageSent({.type = type,
                            .to = MemberId(to),
                            .from = MemberId(from),
                            .term = Term(term),
                            .index = Index(index)});
  }
  void Vote(uint64_t from, uint64_t candidate, uint64_t term) {
    Send(raft::MessageType::kVoteResp, from, candidate, term, 0);
  }
  void Acknowledge(uint64_t from, uint64_t term, uint64_t index) {
    Send(raft::MessageType::kAppResp, from, 1, term, index);
  }
  // `entries` holds terms and payloads.
  void Append(uint64_t from, uint64_t term, raft::EntryId after,
              const std::vector<std::pair<uint64_t, std::string>>& entries) {
    raft::Message message{.type = raft::MessageType::kApp,
                          .from = MemberId(from),
                          .term = Term(term),
                          .log_term = after.term,
                          .index = after.index};
    for (const auto& [entry_term, data] : entries) {
      message.entries.push_back(
          {.term = Term(entry_term), .index = ++after.index, .data = SharedBytes(data)});
    }
    checker_.OnMessageSent(message);
  }
  static LogEntry Change(uint64_t term, uint64_t index) {
    return {.type = EntryType::kConfChange, .term = Term(term), .index = Index(index)};
  }
  // Member 1 sends a membership change in term 2.
  void AppendChange(uint64_t index, uint64_t commit) {
    checker_.OnMessageSent({.type = raft::MessageType::kApp,
                            .from = MemberId(1),
                            .term = Term(2),
                            .log_term = Term(2),
                            .index = Index(index - 1),
                            .entries = {Change(2, index)},
                            .commit = Index(commit)});
  }

  Violations found_;
  RaftChecker checker_{&found_};
};

TEST_F(RaftCheckerTest, AcceptsALeaderChangeThatReplacesUncommittedEntries) {
  Append(1, 2, {Term(2), Index(5)}, {{2, "lost"}, {2, "lost too"}});
  Follow(3, {2, 5, 7});
  Acknowledge(3, 2, 7);
  Lead(2, {3, 3, 6});
  Append(2, 3, {Term(2), Index(5)}, {{3, ""}});
  Follow(3, {3, 5, 6});
  Restart(3, {3, 5, 6});
  Lead(2, {3, 6, 6});
  checker_.OnApplied(MemberId(2), {Term(3), Index(6)});
  Append(1, 2, {Term(2), Index(5)}, {{2, "lost"}});  // The deposed leader has not noticed yet.
  EXPECT_THAT(found_, IsEmpty());
}

TEST_F(RaftCheckerTest, AcceptsARestartThatLosesOnlyUnpromisedState) {
  Follow(2, {3, 5, 9});
  Restart(2, {2, 3, 5, 1});
  Vote(2, 1, 2);
  EXPECT_THAT(found_, IsEmpty());
}

TEST_F(RaftCheckerTest, RejectsTwoLeadersAndTwoVotesInATerm) {
  Vote(2, 3, 2);
  Lead(3, {2, 3, 4});
  EXPECT_THAT(found_, Violates("election safety", "voted for both 1 and 3"));
  EXPECT_THAT(found_, Violates("election safety", "leads term 2"));
}

TEST_F(RaftCheckerTest, RejectsDifferentEntriesWithTheSameId) {
  Append(1, 2, {Term(2), Index(4)}, {{2, "y"}});
  EXPECT_THAT(found_, Violates("log matching", "index 5"));
}

TEST_F(RaftCheckerTest, RejectsALeaderWithoutACommittedEntry) {
  Lead(3, {3, 3, 4});
  EXPECT_THAT(found_, Violates("leader completeness", "index 5 was committed"));
  Append(3, 3, {Term(3), Index(4)}, {{3, "y"}});
  EXPECT_THAT(found_, Violates("leader completeness", "one of term 2 was applied"));
}

TEST_F(RaftCheckerTest, RejectsDifferentAppliedEntries) {
  checker_.OnApplied(MemberId(3), {Term(3), Index(5)});
  EXPECT_THAT(found_, Violates("state machine safety", "at index 5"));
}

TEST_F(RaftCheckerTest, RejectsACommitOfAnEarlierTermsEntryByCounting) {
  Follow(2, {3, 3, 5});
  Send(raft::MessageType::kVote, 2, 3, 3, 5);
  Lead(2, {3, 3, 6});
  EXPECT_THAT(found_, IsEmpty());
  Lead(2, {3, 5, 6});
  EXPECT_THAT(found_, Violates("commit rule", "committed index 5"));
}

TEST_F(RaftCheckerTest, RejectsACommitIndexThatDecreases) {
  Lead(1, {2, 4, 5});
  EXPECT_THAT(found_, Violates("monotonicity", "commit index 4"));
}

TEST_F(RaftCheckerTest, RejectsALeaderWithTwoUncommittedMembershipChanges) {
  AppendChange(6, /*commit=*/5);
  AppendChange(7, /*commit=*/6);
  Append(1, 2, {Term(2), Index(7)}, {{2, "y"}});
  EXPECT_THAT(found_, IsEmpty());
  AppendChange(9, /*commit=*/6);
  EXPECT_THAT(found_, Violates("one change at a time", "indexes 7 and 9"));
}

TEST_F(RaftCheckerTest, RejectsAWalWithTwoUncommittedMembershipChanges) {
  const std::vector<LogEntry> log = {Change(1, 1), Change(1, 2), Change(2, 3), Change(2, 4)};
  checker_.OnWalSurvived(MemberId(3), /*commit=*/Index(3), log);
  checker_.OnWalSurvived(MemberId(3), /*commit=*/Index(0), std::span(log).first(3));
  EXPECT_THAT(found_, IsEmpty());
  checker_.OnWalSurvived(MemberId(3), /*commit=*/Index(2), log);
  EXPECT_THAT(found_, Violates("one change at a time", "indexes 3 and 4"));
}

TEST_F(RaftCheckerTest, RejectsARequestThatIsAppliedTwice) {
  // The first copy of "y" is overwritten, so its repetition is correct.
  Append(1, 2, {Term(2), Index(5)}, {{2, "y"}});
  Append(2, 3, {Term(2), Index(5)}, {{3, ""}, {3, "y"}, {3, "x"}, {3, "z"}});
  checker_.OnApplied(MemberId(2), {Term(3), Index(7)});
  EXPECT_THAT(found_, IsEmpty());
  checker_.OnApplied(MemberId(3), {Term(3), Index(9)});
  EXPECT_THAT(found_, Violates("at most once", "indexes 5 and 8"));
}

TEST_F(RaftCheckerTest, RejectsARestartThatBreaksAPromise) {
  Restart(2, {2, 3, 5});
  EXPECT_THAT(found_, Violates("persistence", "lost its vote"));
  Restart(2, {2, 3, 4, 1});
  EXPECT_THAT(found_, Violates("persistence", "acknowledged index 5"));
  Restart(2, {1, 3, 5});
  EXPECT_THAT(found_, Violates("persistence", "restarted in term 1"));
}

TEST_F(RaftCheckerTest, RejectsARestartWithoutAnnouncedOrReportedEntries) {
  Send(raft::MessageType::kHeartbeat, 1, 2, 2, 7);
  Restart(1, {2, 5, 6, 1});
  EXPECT_THAT(found_, Violates("persistence", "acknowledged index 7"));
  Send(raft::MessageType::kHeartbeatResp, 2, 1, 2, 6);
  Restart(2, {2, 3, 5, 1});
  EXPECT_THAT(found_, Violates("persistence", "acknowledged index 6"));
}

}  // namespace
}  // namespace kvorum::sim
