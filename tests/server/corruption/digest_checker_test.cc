// Tests DigestChecker with scripted reports. cluster_digest_test.cc tests it with real members.
#include "server/corruption/digest_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/testing/fault_env.h"

namespace kvorum::server {
namespace {

class DigestCheckerTest : public ::testing::Test {
 protected:
  using Ids = std::vector<MemberId>;
  static constexpr MemberId kSelf{1};
  static constexpr MemberId kSecond{2};
  static constexpr MemberId kThird{3};

  // Gives `id` one checkpoint for each pair of an index and a value, in a single term.
  void Set(MemberId id, const std::vector<std::pair<uint64_t, uint64_t>>& values) {
    peer::DigestReport report{.member = id, .terms = {{Term(1), Index(1)}}};
    for (const auto& [index, value] : values) {
      peer::DigestCheckpoint checkpoint{.index = Index(index)};
      checkpoint.parts.fill(10);
      checkpoint[peer::DigestPart::kValues] = value;
      report.checkpoints.push_back(checkpoint);
    }
    responses_[id] = {.value = report};
  }
  void SetAll(const std::vector<std::pair<uint64_t, uint64_t>>& values) {
    for (const MemberInfo& member : members_) Set(member.id, values);
  }
  peer::DigestReport& ReportOf(MemberId id) { return responses_[id].value; }
  void RunRounds(int rounds = 1) {
    if (now_ == TimePoint()) now_ = checker_.Step(now_);
    for (int i = 0; i < rounds; ++i) now_ = checker_.Step(now_);
  }
  // Returns the members that the condition names, or nullopt if it is not raised.
  std::optional<Ids> Named() const {
    const std::vector<Condition> active = conditions_.Active();
    return active.empty() ? std::nullopt : std::optional(active[0].members);
  }

  std::vector<MemberInfo> members_ = {{.id = kSelf}, {.id = kSecond}, {.id = kThird}};
  std::map<MemberId, peer::Response<peer::DigestReport>> responses_;
  std::optional<mvcc::CompactionHash> own_hash_;
  peer::HashKvResult peer_hash_;
  std::vector<Revision> hash_requests_;
  Error read_error_ = Error::kOk;
  int reads_ = 0;
  std::function<void()> during_read_ = [] {};
  Conditions conditions_;
  FaultEnv env_;
  Membership membership_{kSelf};
  Conditions quarantine_conditions_;
  bool quarantined_ = false;
  Quarantine quarantine_{env_, "/member", membership_, quarantine_conditions_,
                         [this](bool, bool outvoted) { quarantined_ = outvoted; }};
  bool ahead_ = false;
  TimePoint now_;
  DigestChecker checker_{
      DigestChecker::Deps{.self = kSelf,
                          .interval = std::chrono::seconds(5),
                          .hash_interval = std::chrono::seconds(60),
                          .conditions = &conditions_,
                          .quarantine = &quarantine_,
                          .members = [this] { return members_; },
                          .own_report = [this] { return ReportOf(kSelf); },
                          .committed = [this] { return ReportOf(kSelf).applied(); },
                          .is_ahead = [this] { return ahead_; },
                          .compaction_hash = [this] { return own_hash_; },
                          .query_digest = [this](const MemberInfo& member,
                                                 const auto& done) { done(responses_[member.id]); },
                          .query_hash =
                              [this](const MemberInfo&, Revision revision, const auto& done) {
                                hash_requests_.push_back(revision);
                                done({.value = peer_hash_});
                              },
                          .catch_up =
                              [this](const OnDone& done) {
                                ++reads_;
                                during_read_();
                                done(read_error_);
                              }}};
};

TEST_F(DigestCheckerTest, EqualMembersCostNoReadAndNoHash) {
  SetAll({{16, 1}, {20, 2}});
  Set(kThird, {{16, 1}, {17, 5}});
  RunRounds(30);
  EXPECT_EQ(Named(), std::nullopt);
  EXPECT_EQ(reads_, 0);
  EXPECT_TRUE(hash_requests_.empty());
}

TEST_F(DigestCheckerTest, NamesTheMemberThatDiffersFromTheMajority) {
  SetAll({{16, 1}, {20, 2}});
  Set(kThird, {{16, 9}, {17, 9}});
  RunRounds();
  ASSERT_EQ(Named(), Ids{kThird});
  EXPECT_EQ(conditions_.Active()[0].detail,
            "Member 1 differs from member 3 (values at Raft index 16); the majority disagrees "
            "with 3.");
  EXPECT_FALSE(quarantined_);
}

TEST_F(DigestCheckerTest, NamesItself) {
  SetAll({{20, 2}});
  Set(kSelf, {{20, 9}});
  RunRounds();
  EXPECT_EQ(Named(), Ids{kSelf});
  EXPECT_TRUE(quarantined_);
}

TEST_F(DigestCheckerTest, NamesNobodyIfAllDiffer) {
  for (const MemberInfo& member : members_) Set(member.id, {{20, member.id.value()}});
  RunRounds();
  EXPECT_EQ(Named(), Ids{});
  EXPECT_FALSE(quarantined_);
}

TEST_F(DigestCheckerTest, AMemberThatHasNotReachedTheDifferenceDoesNotVote) {
  Set(kSelf, {{16, 1}, {32, 9}});
  Set(kSecond, {{16, 1}});
  Set(kThird, {{16, 1}, {32, 2}});
  RunRounds();
  EXPECT_EQ(Named(), Ids{});
}

TEST_F(DigestCheckerTest, ALearnerDoesNotVote) {
  members_[1].is_learner = true;
  SetAll({{20, 2}});
  Set(kThird, {{20, 9}});
  RunRounds();
  EXPECT_EQ(Named(), Ids{});
}

TEST_F(DigestCheckerTest, AnUnknownPartNeitherRaisesNorClears) {
  SetAll({{20, 2}});
  ReportOf(kThird).checkpoints[0][peer::DigestPart::kValues].reset();
  const peer::DigestReport unknown = ReportOf(kThird);
  RunRounds();
  EXPECT_EQ(Named(), std::nullopt);
  Set(kThird, {{20, 9}});
  RunRounds();
  ReportOf(kThird) = unknown;
  RunRounds();
  EXPECT_EQ(Named(), Ids{kThird});
}

TEST_F(DigestCheckerTest, LastsWhileTheMemberIsDownAndEndsWithItsRemoval) {
  SetAll({{20, 2}});
  Set(kThird, {{20, 9}});
  RunRounds();
  responses_[kThird].error = Error::kTimeout;
  RunRounds(3);
  EXPECT_EQ(Named(), Ids{kThird});
  members_.pop_back();
  RunRounds();
  EXPECT_EQ(Named(), std::nullopt);
}

TEST_F(DigestCheckerTest, OnlyEqualityAtALaterIndexClears) {
  SetAll({{16, 1}, {20, 2}});
  Set(kThird, {{16, 1}, {20, 9}});
  RunRounds();
  Set(kSelf, {{16, 1}, {500, 3}});
  RunRounds();
  EXPECT_EQ(Named(), Ids{kThird});
  SetAll({{500, 3}});
  RunRounds();
  EXPECT_EQ(Named(), std::nullopt);
}

TEST_F(DigestCheckerTest, IgnoresAnotherMemberAtThePeersUrl) {
  SetAll({{20, 2}});
  Set(kThird, {{20, 9}});
  ReportOf(kThird).member = MemberId(4);
  RunRounds();
  EXPECT_EQ(Named(), std::nullopt);
}

// Raft cannot overwrite the member's committed entries, so it never reaches a common checkpoint.
TEST_F(DigestCheckerTest, FindsAMemberThatIsStuckAtAnEntryOfAnotherTerm) {
  SetAll({{9000, 2}});
  for (const MemberId id : {kSelf, kSecond}) ReportOf(id).terms.push_back({Term(3), Index(33)});
  Set(kThird, {{34, 9}});
  RunRounds();
  ASSERT_EQ(Named(), Ids{kThird});
  EXPECT_THAT(conditions_.Active()[0].detail,
              testing::HasSubstr("term 1 instead of 3 at Raft index 34"));
}

TEST_F(DigestCheckerTest, FindsAMemberWithEntriesThatTheClusterHasLost) {
  SetAll({{32, 1}});
  Set(kThird, {{32, 1}, {34, 2}});
  RunRounds();
  EXPECT_EQ(Named(), std::nullopt) << "it may just be faster";
  read_error_ = Error::kTimeout;
  RunRounds(2);
  EXPECT_EQ(Named(), std::nullopt) << "this member may be lagging";
  read_error_ = Error::kOk;
  RunRounds();
  EXPECT_EQ(Named(), Ids{kThird});
}

// This member leads, and learns of each commit only through the read, after a follower applied it.
TEST_F(DigestCheckerTest, AFollowerThatAlwaysCommitsFirstIsNotReported) {
  std::vector<std::pair<uint64_t, uint64_t>> history = {{32, 1}};
  SetAll(history);
  during_read_ = [&] { Set(kSelf, {history.begin(), history.end() - 1}); };
  for (uint64_t index = 33; index <= 36; ++index) {
    history.emplace_back(index, index);
    Set(kThird, history);
    RunRounds();
    EXPECT_EQ(Named(), std::nullopt) << index;
  }
  EXPECT_EQ(reads_, 3);
}

TEST_F(DigestCheckerTest, ComparesTheCompactionHashOfEtcdOncePerHashInterval) {
  SetAll({{20, 2}});
  responses_[kThird].error = Error::kUnimplemented;
  own_hash_ = {.hash = 5, .revision = Revision(8), .compacted = Revision(4)};
  peer_hash_ = {.hash = 6, .revision = 10, .compact_revision = 4};
  RunRounds(12);
  EXPECT_EQ(Named(), Ids{kThird});
  peer_hash_.hash = 5;
  RunRounds(12);
  EXPECT_EQ(Named(), std::nullopt);
  EXPECT_EQ(hash_requests_, std::vector(2, Revision(8)));
}

TEST_F(DigestCheckerTest, MakesEtcdReadItsRecordsAtMostOncePerCompaction) {
  SetAll({{20, 2}});
  responses_[kThird].error = Error::kUnimplemented;
  RunRounds(36);
  EXPECT_TRUE(hash_requests_.empty());
  own_hash_ = {.hash = 5, .revision = Revision(8), .compacted = Revision(4)};
  peer_hash_ = {.hash = 6, .revision = 10, .compact_revision = 8};
  RunRounds(36);
  EXPECT_EQ(hash_requests_, std::vector{Revision(8)});
  EXPECT_EQ(Named(), std::nullopt) << "the hashes cover different records";
}

TEST_F(DigestCheckerTest, ComparesTheRevisionOfEtcd) {
  SetAll({{20, 2}});
  responses_[kThird].error = Error::kUnimplemented;
  own_hash_ = {.hash = 5, .revision = Revision(8), .compacted = Revision(4)};
  peer_hash_ = {.hash = 5, .revision = 10, .compact_revision = 4};
  RunRounds(13);
  EXPECT_EQ(hash_requests_, std::vector{Revision(8)});
  EXPECT_EQ(Named(), std::nullopt);
  peer_hash_.revision = 12;
  RunRounds(12);
  EXPECT_EQ(Named(), Ids{kThird});
}

TEST_F(DigestCheckerTest, TheQuarantineEndsOnlyWithCompleteEqualityAtALaterIndex) {
  SetAll({{16, 1}, {20, 2}});
  Set(kSelf, {{16, 1}, {20, 9}});
  RunRounds();
  Set(kSelf, {{16, 1}, {500, 3}});
  RunRounds();
  EXPECT_TRUE(quarantined_) << "the members are equal only before the difference";
  SetAll({{500, 3}});
  ReportOf(kSelf).checkpoints[0][peer::DigestPart::kValues].reset();
  RunRounds();
  EXPECT_TRUE(quarantined_) << "the member has not read its values yet";
  SetAll({{500, 3}});
  RunRounds();
  EXPECT_FALSE(quarantined_);
}

TEST_F(DigestCheckerTest, NobodyIsQuarantinedWithoutAMajorityThatIsEqualInEveryPart) {
  SetAll({{20, 2}});
  Set(kSelf, {{20, 9}});
  RunRounds();
  ASSERT_TRUE(quarantined_);
  ReportOf(kThird).checkpoints[0][peer::DigestPart::kLeases] = 11;
  RunRounds();
  EXPECT_FALSE(quarantined_);
  RunRounds();
  EXPECT_FALSE(quarantined_);
}

TEST_F(DigestCheckerTest, NeitherALearnerNorASecondBootstrapCausesAQuarantine) {
  SetAll({{20, 2}});
  Set(kSelf, {{20, 9}});
  members_[1].is_learner = true;
  RunRounds();
  EXPECT_FALSE(quarantined_);
  members_[1].is_learner = false;
  conditions_.Raise({.type = ConditionType::kDirectoryChanged, .subject = "2"});
  RunRounds();
  EXPECT_FALSE(quarantined_);
}

TEST_F(DigestCheckerTest, QuarantinesAMemberWithEntriesThatTheMajorityHasLost) {
  SetAll({{32, 1}});
  Set(kSelf, {{32, 1}, {34, 2}});
  RunRounds(3);
  EXPECT_FALSE(quarantined_) << "it may just be faster";
  ahead_ = true;
  RunRounds();
  EXPECT_TRUE(quarantined_);
}

}  // namespace
}  // namespace kvorum::server
