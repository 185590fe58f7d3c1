#include "features/backup/upload/apply_history.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/testing/manual_clock.h"

namespace kvorum::backup {
namespace {

class ApplyHistoryTest : public ::testing::Test {
 protected:
  Timestamp TimeOf(uint64_t index) const {
    std::vector<TimedEntry> entries = {{.entry = {.index = Index(index)}}};
    history_.SetTimes(entries);
    return entries[0].time;
  }

  ManualClock clock_;
  ApplyHistory history_{clock_, Index(10), Term(2)};
};

TEST_F(ApplyHistoryTest, ElectionsAreNoWrites) {
  history_.OnApplied(Index(11), Revision(5));
  history_.OnTermChanged(Index(12), Term(3));
  history_.OnApplied(Index(12), Revision(5));
  history_.OnTermChanged(Index(13), Term(4));
  history_.OnApplied(Index(13), Revision(5));
  EXPECT_EQ(history_.last_write(), Index(11));
  EXPECT_FALSE(history_.FirstWriteAfter(Index(11)));
  history_.OnApplied(Index(14), Revision(6));
  EXPECT_EQ(history_.last_write(), Index(14));
  EXPECT_EQ(history_.RunFrom(Index(11))->term, Term(2));
  EXPECT_EQ(history_.RunFrom(Index(12))->last, Index(12));
  EXPECT_EQ(history_.RunFrom(Index(14))->term, Term(4));
}

TEST_F(ApplyHistoryTest, EntriesThatASnapshotReplacedHaveNoTerm) {
  history_.OnApplied(Index(11), Revision(5));
  history_.OnSnapshot(Index(50), Term(3));
  history_.OnApplied(Index(50), Revision(30));
  EXPECT_FALSE(history_.RunFrom(Index(12)));
  history_.OnApplied(Index(51), Revision(31));
  EXPECT_EQ(history_.RunFrom(Index(11))->last, Index(11));
  EXPECT_EQ(history_.RunFrom(Index(12))->first, Index(51));
}

TEST_F(ApplyHistoryTest, TheEndOfASegmentKeepsItsRevision) {
  history_.OnApplied(Index(11), Revision(5));
  const Index end = history_.last_write();
  history_.OnApplied(Index(12), Revision(6));
  EXPECT_EQ(history_.RevisionAt(end), Revision(5));
}

TEST_F(ApplyHistoryTest, ALongBacklogLosesPrecisionOnlyTowardLaterTimes) {
  std::vector<Timestamp> applied_at;
  const TimePoint begun = clock_.Now();
  for (uint64_t i = 0; i < 3 * ApplyHistory::kMaxMarks; ++i) {
    history_.OnApplied(Index(11 + i), Revision(static_cast<int64_t>(i)));
    applied_at.push_back(TimestampNow(clock_));
    clock_.Advance(ApplyHistory::kPrecision);
  }
  for (uint64_t i = 0; i < applied_at.size(); i += 997) {
    EXPECT_GE(TimeOf(11 + i), applied_at[i]);
    EXPECT_LE(TimeOf(11 + i), applied_at[i] + 8 * ApplyHistory::kPrecision);
    EXPECT_LE(history_.RevisionAt(Index(11 + i)), Revision(static_cast<int64_t>(i)));
  }
  EXPECT_EQ(history_.FirstWriteAfter(Index(10)), begun);
}

}  // namespace
}  // namespace kvorum::backup
