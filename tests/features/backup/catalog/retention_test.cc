#include "features/backup/catalog/retention.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/features/backup/catalog/timeline_model.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kUnlimited = UINT64_MAX;

class RetentionTest : public ::testing::Test {
 protected:
  uint64_t Expire(uint64_t cutoff, uint64_t max_deletions = kUnlimited) {
    return ApplyRetention(store_, kTimeline, At(cutoff), max_deletions).value();
  }

  TimelineModel model_;
  MemoryObjectStore store_{model_.bucket()};
};

TEST_F(RetentionTest, KeepsTheNewestBaseSnapshotBeforeTheCutoff) {
  const BaseName old_base = model_.AddBase(10, 10);
  const CheckpointName old_checkpoint = model_.AddCheckpoint(19, 19);
  const GapName filled_gap = model_.AddGap(11, 12, 12);
  const SegmentName old_segment = model_.AddSegment(11, 20, 20);
  model_.AddSegment(18, 21, 21);
  model_.AddBase(20, 20);
  model_.AddCheckpoint(20, 20);
  model_.AddSegment(22, 40, 40);
  model_.AddBase(30, 30);
  EXPECT_EQ(Expire(20), 0);
  EXPECT_EQ(Expire(30, 0), 0);
  EXPECT_EQ(Expire(30, 1), 1);
  EXPECT_FALSE(model_.Has(old_base));
  EXPECT_EQ(Expire(30), 3);
  EXPECT_FALSE(model_.Has(old_checkpoint) || model_.Has(filled_gap) || model_.Has(old_segment));
}

TEST_F(RetentionTest, KeepsTheNewestSegmentAndEverySegmentAfterTheNewestBaseSnapshot) {
  model_.AddSegment(1, 4, 4);
  const SegmentName newest = model_.AddSegment(5, 8, 8);
  model_.AddBase(10, 10);
  EXPECT_EQ(Expire(1000), 1);
  EXPECT_TRUE(model_.Has(newest));
  // These wait for a base snapshot that is in flight, or for another member to fill the gap.
  model_.AddGap(11, 19, 20);
  model_.AddSegment(20, 25, 25);
  model_.AddSegment(26, 30, 30);
  EXPECT_EQ(Expire(1000), 1);
  EXPECT_FALSE(model_.Has(newest));
}

TEST_F(RetentionTest, DeletesAnOlderChainOnceAGapRecordProvesThatItEnded) {
  model_.AddBase(10, 10);
  model_.AddSegment(11, 20, 20);
  model_.AddBase(30, 1000);
  model_.AddSegment(31, 40, 1000);
  // The cluster may have been idle since entry 20, and the next segment may be in flight.
  EXPECT_EQ(Expire(500), 0);
  model_.AddGap(21, 25, 500);
  EXPECT_EQ(Expire(500), 0);
  EXPECT_EQ(Expire(501), 3);
  ASSERT_EQ(model_.Chains().size(), 1);
  EXPECT_EQ(model_.Chains()[0].last, Index(40));
}

TEST_F(RetentionTest, KeepsAChainWhoseGapWasFilled) {
  model_.AddBase(10, 10);
  model_.AddGap(11, 20, 20);
  model_.AddSegment(11, 20, 30);
  model_.AddBase(30, 1000);
  EXPECT_EQ(Expire(500), 0);
}

TEST_F(RetentionTest, AClockThatIsFarBehindExpiresNothing) {
  model_.AddBase(10, 1000);
  model_.AddSegment(11, 20, 1001);
  model_.AddSegment(21, 30, 1);
  model_.AddBase(30, 1);
  model_.AddSegment(31, 40, 1);
  EXPECT_EQ(Expire(500), 0);
}

TEST_F(RetentionTest, DeletesLateDuplicatesOnceTheyExpire) {
  model_.AddBase(20, 20);
  model_.AddSegment(21, 30, 30);
  const BaseName late_base = model_.AddBase(5, 5);
  const SegmentName late_segment = model_.AddSegment(6, 10, 100);
  EXPECT_EQ(Expire(100), 1);
  EXPECT_FALSE(model_.Has(late_base));
  EXPECT_EQ(Expire(101), 1);
  EXPECT_FALSE(model_.Has(late_segment));
}

TEST_F(RetentionTest, KeepsATimelineWhoseFirstBaseSnapshotMayBeInFlight) {
  model_.AddSegment(1, 10, 10);
  model_.AddSegment(11, 20, 20);
  EXPECT_EQ(Expire(100), 0);
}

TEST_F(RetentionTest, KeepsTheTimeDoubtsThatReachTheOldestBaseSnapshot) {
  model_.AddBase(50, 50);
  const TimeDoubtName past{TimeDoubtName::Kind::kStepForward, At(30), At(45)};
  const TimeDoubtName reaching{TimeDoubtName::Kind::kStepBack, At(30), At(45)};
  for (const TimeDoubtName& doubt : {past, reaching}) {
    ASSERT_OK(store_.NewWriter(doubt.Path(kTimeline), 0).value()->Commit());
  }
  EXPECT_EQ(Expire(100), 1);
  EXPECT_EQ(ListTimeDoubts(store_, kTimeline).value(), std::vector{reaching});
}

// Checks the promises of retention.h against the objects that a model had at the start.
class RetentionChecker {
 public:
  RetentionChecker(const TimelineModel& model, uint64_t cutoff)
      : model_(model),
        cutoff_(cutoff),
        chains_(model.Chains()),
        segments_(model.All<SegmentName>()) {}

  void Check() const {
    const std::vector<SegmentName> segments = model_.All<SegmentName>();
    for (const BaseName& base : model_.All<BaseName>()) {
      EXPECT_EQ(TimelineModel::Follow(base, segments), TimelineModel::Follow(base, segments_));
    }
    // The model applies entry i at time i, so the points from the cutoff on start at that index.
    const std::vector<Chain> chains = model_.Chains();
    for (const Chain& before : chains_) {
      if (before.last < Index(cutoff_) && &before != &chains_.back()) continue;
      const Index needed = std::max(before.bases.front().index, Index(cutoff_));
      EXPECT_TRUE(std::ranges::any_of(chains, [&](const Chain& chain) {
        return chain.last == before.last && chain.bases.front().index <= needed;
      }));
    }
    if (chains_.empty()) return;
    for (const SegmentName& segment : segments_) {
      if (segment.time >= At(cutoff_) || segment == segments_.back() ||
          segment.last > chains_.back().bases.back().index) {
        EXPECT_EQ(std::ranges::count(segments, segment), 1);
      }
    }
  }

  void CheckNothingIsLeftToDelete() const {
    const std::vector<BaseName> bases = model_.All<BaseName>();
    if (bases.empty()) return;
    EXPECT_FALSE(bases.size() > 1 && std::max(bases[0].time, bases[1].time) < At(cutoff_));
    for (const SegmentName& segment : model_.All<SegmentName>()) {
      EXPECT_TRUE(segment.last > bases[0].index || segment.time >= At(cutoff_) ||
                  segment.last == segments_.back().last);
    }
  }

 private:
  const TimelineModel& model_;
  const uint64_t cutoff_;
  const std::vector<Chain> chains_;
  const std::vector<SegmentName> segments_;
};

TEST(RetentionProperties, HoldUnderInterruptionsAndASecondMember) {
  size_t deletions = 0;
  for (uint64_t seed = 0; seed < 150 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const auto random = NewSeededRandom(seed);
    TimelineModel model;
    const uint64_t end = model.AddRandomHistory(*random) + kBlockEntries;
    const uint64_t cutoff = random->Uniform(end);
    const uint64_t other_cutoff = random->Uniform(end);
    const RetentionChecker checker(model, std::max(cutoff, other_cutoff));

    MemoryObjectStore other(model.bucket(), [&](Call call, const std::string&) {
      if (call == Call::kDelete) checker.Check();
      return absl::OkStatus();
    });
    MemoryObjectStore store(model.bucket(), [&](Call call, const std::string&) {
      if (random->Uniform(10) == 0) {
        EXPECT_OK(ApplyRetention(other, kTimeline, At(other_cutoff), random->Uniform(3)));
      }
      if (random->Uniform(30) == 0) return absl::UnavailableError("outage");
      if (call == Call::kDelete) {
        checker.Check();
        ++deletions;
      }
      return absl::OkStatus();
    });
    for (StatusOr<uint64_t> deleted = 1; deleted.value_or(1) > 0;) {
      const uint64_t limit = 1 + random->Uniform(10);
      deleted = ApplyRetention(store, kTimeline, At(cutoff), limit);
      EXPECT_LE(deleted.value_or(0), limit);
    }
    ASSERT_OK(ApplyRetention(other, kTimeline, At(other_cutoff), kUnlimited));
    checker.Check();
    checker.CheckNothingIsLeftToDelete();
  }
  EXPECT_GT(deletions, 500);
}

}  // namespace
}  // namespace kvorum::backup
