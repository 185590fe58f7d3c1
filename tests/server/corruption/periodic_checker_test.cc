// Runs the check with a manual clock and fake peers that respond from a table.

#include "server/corruption/periodic_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/corruption/checker_harness.h"

namespace kvorum::server {
namespace {

using mvcc::CompactionHash;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class PeriodicCheckerTest : public CheckerTest {
 protected:
  void SetUp() override {
    checker_ = std::make_unique<PeriodicChecker>(PeriodicChecker::Deps{
        .self = MemberId(1),
        .interval = interval_,
        .leads = [this] { return leads_; },
        .hash =
            [this](const auto& done) {
              const PeriodicChecker::OwnHash hash = own_.front();
              if (own_.size() > 1) own_.erase(own_.begin());
              done(hash);
            },
        .peers = &peers_,
        .catch_up = [this](const OnDone& done) { done(catch_up_); },
        .raise_corrupt = [this](MemberId id) { alarms_.push_back(id.value()); }});
    Run(*checker_);
  }
  // Sets a peer's hash at revision 20, and its current revision.
  void Respond(uint64_t id, const CompactionHash& hash, int64_t current) {
    peers_.responses[20].push_back(
        {.id = MemberId(id), .hash = hash, .current = Revision(current)});
  }
  // Sets the leader's hashes at revision 20, before and after it queries its peers.
  void Own(const CompactionHash& first, const CompactionHash& second) {
    own_ = {{.hash = first}, {.hash = second}};
  }

  std::vector<PeriodicChecker::OwnHash> own_ = {{.hash = HashOf(7, 20)}};  // The last one repeats.
  Duration interval_ = kInterval;
  Error catch_up_ = Error::kOk;
  std::unique_ptr<PeriodicChecker> checker_;
};

TEST_F(PeriodicCheckerTest, EqualMembersRaiseNothing) {
  Respond(2, HashOf(7, 20), 20);
  Respond(3, HashOf(7, 20), 19);
  const std::string lines = Round();
  EXPECT_THAT(lines,
              HasSubstr(R"("msg":"finished peer corruption check","number-of-peers-checked":2)"));
  EXPECT_THAT(lines, Not(HasSubstr("warn")));
  EXPECT_THAT(alarms_, IsEmpty());
  EXPECT_THAT(peers_.asked, ElementsAre(20));
}

TEST_F(PeriodicCheckerTest, RoundsComeAtTheInterval) {
  Round(kInterval - std::chrono::milliseconds(1));
  EXPECT_THAT(peers_.asked, IsEmpty());
  Round(std::chrono::milliseconds(1));
  Round();
  EXPECT_THAT(peers_.asked, ElementsAre(20, 20));
}

class DailyCheckerTest : public PeriodicCheckerTest {
 protected:
  DailyCheckerTest() { interval_ = std::chrono::hours(24); }
};

TEST_F(DailyCheckerTest, ARoundIsDueSoonAfterTheStartAndUntilTheMemberLeads) {
  leads_ = false;
  Round(std::chrono::minutes(5));
  leads_ = true;
  Round(std::chrono::minutes(5));
  Round(std::chrono::hours(23));
  EXPECT_THAT(peers_.asked, ElementsAre(20));
}

TEST_F(PeriodicCheckerTest, OnlyTheLeaderChecks) {
  leads_ = false;
  Round();
  EXPECT_THAT(peers_.asked, IsEmpty());
  leads_ = true;
  Round();
  EXPECT_THAT(peers_.asked, ElementsAre(20));
}

TEST_F(PeriodicCheckerTest, DetectsAMismatchAtTheSameCompactRevision) {
  Respond(2, HashOf(7, 20), 20);
  Respond(3, HashOf(8, 20), 20);
  EXPECT_THAT(Round(), HasSubstr("same compact revision then hashes must match"));
  EXPECT_THAT(alarms_, ElementsAre(3));
}

TEST_F(PeriodicCheckerTest, IgnoresAMismatchAtARevisionWithoutKeys) {
  own_.front().hash.has_keys = false;
  Respond(2, HashOf(8, 20), 20);
  EXPECT_THAT(Round(), HasSubstr("\"number-of-peers-checked\":1"));
  EXPECT_THAT(alarms_, IsEmpty());
}

TEST_F(PeriodicCheckerTest, DetectsAMismatchWithoutKeysBeforeTheFirstCompaction) {
  own_ = {{.hash = HashOf(7, 20, /*compacted=*/-1)}};
  own_.front().hash.has_keys = false;
  Respond(2, HashOf(8, 20, /*compacted=*/-1), 20);
  Round();
  EXPECT_THAT(alarms_, ElementsAre(2));
}

TEST_F(PeriodicCheckerTest, IgnoresAMismatchAtAnEarlierCompactRevision) {
  Respond(2, HashOf(8, 20, /*compacted=*/5), 20);
  EXPECT_THAT(Round(), HasSubstr("\"number-of-peers-checked\":1"));
  EXPECT_THAT(alarms_, IsEmpty());
}

TEST_F(PeriodicCheckerTest, AMemberWhoseRevisionIsAhead) {
  Own(HashOf(7, 20), HashOf(9, 22));
  Respond(2, HashOf(7, 20), 22);
  Respond(3, HashOf(7, 20), 23);
  EXPECT_THAT(Round(), HasSubstr("\"leader-revision\":22,\"follower-revision\":23"));
  EXPECT_THAT(alarms_, ElementsAre(3));
}

TEST_F(PeriodicCheckerTest, AMemberWhoseCompactionIsAhead) {
  Own(HashOf(7, 20, 10), HashOf(9, 22, 15));
  Respond(2, HashOf(5, 20, 15), 20);
  Respond(3, HashOf(6, 20, 16), 20);
  EXPECT_THAT(Round(), HasSubstr("compact revision from follower must be less than or equal"));
  EXPECT_THAT(alarms_, ElementsAre(3));
}

TEST_F(PeriodicCheckerTest, ALeaderWhoseOwnHashChanges) {
  Own(HashOf(7, 20), HashOf(8, 20));
  Respond(2, HashOf(9, 20), 20);
  EXPECT_THAT(Round(), HasSubstr("found hash mismatch"));
  EXPECT_THAT(alarms_, ElementsAre(1)) << "one alarm a round";
}

TEST_F(PeriodicCheckerTest, WritesDuringTheRoundAreNotAMismatch) {
  Own(HashOf(7, 20), HashOf(8, 21));
  Respond(2, HashOf(7, 20), 20);
  Round();
  EXPECT_THAT(alarms_, IsEmpty());
}

TEST_F(PeriodicCheckerTest, SkipsUnresponsiveMembers) {
  peers_.responses[20].push_back({.id = MemberId(2)});
  Respond(3, HashOf(7, 20), 20);
  EXPECT_THAT(Round(), HasSubstr("\"number-of-peers-checked\":1"));
  EXPECT_THAT(alarms_, IsEmpty());
}

TEST_F(PeriodicCheckerTest, ErrorAbortsOnlyTheCurrentRound) {
  Respond(2, HashOf(8, 20), 20);
  catch_up_ = Error::kTimeout;
  EXPECT_THAT(Round(), HasSubstr("\"msg\":\"failed to check hash KV\",\"error\":\"etcdserver: "
                                 "request timed out\""));
  EXPECT_THAT(alarms_, IsEmpty());
  catch_up_ = Error::kOk;
  own_ = {{.error = Error::kTooManyRequests, .hash = {}}};
  EXPECT_THAT(Round(), HasSubstr("failed to check hash KV"));
  own_ = {{.hash = HashOf(7, 20)}};
  Round();
  EXPECT_THAT(alarms_, ElementsAre(2));
}

TEST_F(PeriodicCheckerTest, ALongRoundDelaysTheNext) {
  peers_.hold = true;
  Respond(2, HashOf(8, 20), 20);
  Round();
  Round();
  EXPECT_THAT(peers_.asked, ElementsAre(20)) << "one at a time";
  peers_.hold = false;
  peers_.held(peers_.responses[20]);
  Settle();
  EXPECT_THAT(peers_.asked, ElementsAre(20, 20)) << "that one was due";
  EXPECT_THAT(alarms_, ElementsAre(2, 2));
}

}  // namespace
}  // namespace kvorum::server
