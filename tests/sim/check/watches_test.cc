#include "tests/sim/check/history_fixture.h"

namespace kvorum::sim {
namespace {

using testing::IsEmpty;

// The ledger has: 2 puts a, 3 puts x, 4 puts a and b, 5 deletes a.
class WatchCheckTest : public HistoryFixture {
 protected:
  WatchCheckTest() {
    ApplyPut("a", "1");
    ApplyPut("x", "2");
    Apply({Write{"a", "3"}, Write{"b", "4"}});
    ApplyDelete("a");
  }
  void Watch(const std::string& options, int64_t revision = 5) {
    watch_ = Begin<etcdserverpb::WatchCreateRequest>("key: 'a' range_end: 'c' " + options);
    Respond("created: true", revision);
  }
  void Respond(const std::string& response, int64_t revision = 5) {
    Receive<etcdserverpb::WatchResponse>(watch_, revision, response);
  }
  Violations Check() { return CheckWatches(history_, ledger_); }

  const std::string a2_ = "events {kv " + Kv("a", "1", 2, 2, 1) + "} ";
  const std::string a4_ = "events {kv " + Kv("a", "3", 2, 4, 2) + "} ";
  const std::string b4_ = "events {kv " + Kv("b", "4", 4, 4, 1) + "} ";
  const std::string a5_ = "events {type: DELETE kv {key: 'a' mod_revision: 5}} ";
  OperationId watch_ = 0;
};

TEST_F(WatchCheckTest, AcceptsEventsWithProgressAndFragments) {
  Watch("start_revision: 1");
  Respond(a2_);
  Respond("", 3);
  Respond(a4_ + "fragment: true");
  Respond(b4_ + a5_);
  Respond("");
  Respond("canceled: true");
  EXPECT_THAT(Check(), IsEmpty());
}

TEST_F(WatchCheckTest, AcceptsAWatchThatResumesOnALaggingMember) {
  Watch("start_revision: 2");
  Respond(a2_);
  TimeOut(watch_);
  Watch("start_revision: 3 filters: NOPUT", 2);
  Respond(a5_);
  EXPECT_THAT(Check(), IsEmpty());
}

TEST_F(WatchCheckTest, StartsAfterTheHeaderWithoutAStartRevision) {
  Watch("", 4);
  Respond(a5_);
  EXPECT_THAT(Check(), IsEmpty());
  Watch("", 3);
  Respond(a5_);
  EXPECT_THAT(Check(), Violates("watch", "from revision 4 on"));
}

TEST_F(WatchCheckTest, RejectsGapsRepeatsReorderingAndSplitRevisions) {
  const std::vector<std::vector<std::string>> streams = {
      {a2_, a5_}, {a2_, a2_}, {a4_ + b4_ + a2_}, {a2_ + b4_ + a4_}, {a2_ + a4_, b4_}};
  size_t expected = 0;
  for (const std::vector<std::string>& stream : streams) {
    Watch("start_revision: 2");
    for (const std::string& response : stream) Respond(response);
    EXPECT_EQ(Check().size(), ++expected);
  }
}

TEST_F(WatchCheckTest, RejectsProgressAheadOfEvents) {
  Watch("start_revision: 3");
  Respond("", 4);
  EXPECT_THAT(Check(), Violates("watch", "progress notification is ahead"));
}

TEST_F(WatchCheckTest, AllowsACompactionToCancelOnlyAWatchBehindIt) {
  ApplyCompaction(4);
  Watch("start_revision: 3");
  Respond("canceled: true compact_revision: 4", 0);
  EXPECT_THAT(Check(), IsEmpty());
  Watch("start_revision: 4");
  Respond("canceled: true compact_revision: 4", 0);
  EXPECT_THAT(Check(), Violates("watch", "needs only the revisions from 4"));
}

TEST_F(WatchCheckTest, RequiresThePreviousValueUnlessItIsCompacted) {
  Watch("start_revision: 5 prev_kv: true");
  Respond("events {type: DELETE kv {key: 'a' mod_revision: 5} prev_kv " + Kv("a", "3", 2, 4, 2) +
          "}");
  EXPECT_THAT(Check(), IsEmpty());
  Watch("start_revision: 5 prev_kv: true");
  Respond(a5_);
  EXPECT_THAT(Check(), Violates("watch", "prev_kv is wrong"));
  ApplyCompaction(5);
  Watch("start_revision: 5 prev_kv: true");
  Respond(a5_);
  EXPECT_EQ(Check().size(), 1u);
}

TEST_F(WatchCheckTest, RequiresBothChangesOfAKeyInOneRevisionUnlessItIsCompacted) {
  Apply({Write{"b", "5"}, Write{"b"}});
  const std::string put = "events {kv " + Kv("b", "5", 4, 6, 2) + "} ";
  const std::string deletion = "events {type: DELETE kv {key: 'b' mod_revision: 6}} ";
  const auto violations_after = [this](const std::string& response) {
    Watch("start_revision: 6");
    Respond(response, 6);
    return Check().size();
  };
  EXPECT_EQ(violations_after(deletion), 1u);
  ApplyCompaction(6);
  EXPECT_EQ(violations_after(deletion), 1u);
  EXPECT_EQ(violations_after(put + deletion), 1u);
  EXPECT_EQ(violations_after(put), 2u);
}

TEST_F(WatchCheckTest, RejectsEventsAfterTheCancellation) {
  Watch("start_revision: 2");
  Respond("canceled: true");
  Respond(a2_);
  EXPECT_THAT(Check(), Violates("watch", "not active"));
}

}  // namespace
}  // namespace kvorum::sim
