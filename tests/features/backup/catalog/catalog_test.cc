#include "features/backup/catalog/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "features/backup/format/layout.h"
#include "tests/features/backup/catalog/timeline_model.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Counts the listings and the names that they return.
class CountingStore : public MemoryObjectStore {
 public:
  using MemoryObjectStore::MemoryObjectStore;

  StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                           const std::string& after) override {
    ASSIGN_OR_RETURN(auto children, MemoryObjectStore::List(directory, after));
    ++listings;
    names += children.size();
    return children;
  }

  size_t listings = 0;
  size_t names = 0;
};

std::vector<SegmentName> Drain(SegmentCursor& cursor) {
  std::vector<SegmentName> segments;
  while (const auto segment = cursor.Next().value()) segments.push_back(*segment);
  return segments;
}

class CatalogTest : public ::testing::Test {
 protected:
  TimelineModel model_;
  CountingStore store_{model_.bucket()};
};

TEST_F(CatalogTest, ListsTimelinesAndReportsANewerLayout) {
  model_.AddRaw("v2");
  model_.AddRaw("v02/x");
  model_.AddRaw("vault/x");
  model_.AddRaw("v1/lost/x");
  model_.AddRaw("v1/20200101T000000Z-00000000");
  EXPECT_THAT(ListTimelines(store_).value(), IsEmpty());
  model_.AddRaw("v10/x");
  EXPECT_CODE(kUnimplemented, ListTimelines(store_));
  model_.AddBase(1, 1);
  model_.AddRaw("v1/20210101T000000Z-ffffffff/base/x");
  EXPECT_THAT(ListTimelines(store_).value(), ElementsAre("20210101T000000Z-ffffffff", kTimeline));
}

TEST_F(CatalogTest, ADirectoryWithoutObjectsIsNoTimeline) {
  model_.AddRaw("v2/.keep");
  model_.AddRaw("v1/20300101T000000Z-00000000/.keep");
  model_.AddRaw("v1/20300101T000000Z-00000000/log/0000000000000000/.keep");
  model_.AddRaw("v1/" + kTimeline + "/base/.keep");
  EXPECT_THAT(ListTimelines(store_).value(), IsEmpty());
  model_.AddSegment(1, 1, 1);
  EXPECT_THAT(ListTimelines(store_).value(), ElementsAre(kTimeline));
}

TEST_F(CatalogTest, ATimelineThatCannotBeListedIsNotEmpty) {
  model_.AddBase(1, 1);
  Status error = absl::PermissionDeniedError("denied");
  MemoryObjectStore store(model_.bucket(), [&](Call, const std::string& name) {
    return name.ends_with("/base") ? error : Status();
  });
  EXPECT_THAT(ListTimelines(store).value(), ElementsAre(kTimeline));
  error = absl::UnavailableError("down");
  EXPECT_CODE(kUnavailable, ListTimelines(store));
  EXPECT_THAT(ListTimelines(store, /*unchecked=*/kTimeline).value(), ElementsAre(kTimeline));
}

TEST_F(CatalogTest, IgnoresUnknownAndMisplacedNames) {
  const BaseName base = model_.AddBase(1, 1);
  const SegmentName segment = model_.AddSegment(2, 3, 3);
  const std::string next = SegmentName{Index(4), Index(4)}.Path(kTimeline);
  model_.AddRaw(next + ".tmp");
  model_.AddRaw(next + "/x");
  model_.AddRaw(BlockDirectory(kTimeline, Index(kBlockEntries)) + next.substr(next.rfind('/')));
  model_.AddRaw(LogDirectory(kTimeline) + "/notes/x");
  model_.AddRaw(BaseDirectory(kTimeline) + "/notes");
  EXPECT_THAT(ListChains(store_, kTimeline).value(),
              ElementsAre(Chain{{base}, Index(3), Revision(3), At(3)}));
  EXPECT_THAT(ListNewestSegments(store_, kTimeline, Index(0), 1).value(), ElementsAre(segment));
}

TEST_F(CatalogTest, ABaseSnapshotJoinsAChainOnlyIfSegmentsReachIt) {
  model_.AddSegment(8, 12, 50);
  EXPECT_THAT(ListChains(store_, kTimeline).value(), IsEmpty());
  const BaseName first = model_.AddBase(10, 10);
  model_.AddSegment(13, 20, 20);
  const BaseName middle = model_.AddBase(15, 15);
  const BaseName end = model_.AddBase(20, 20);
  const BaseName next = model_.AddBase(21, 21);
  model_.AddSegment(23, 30, 30);
  EXPECT_THAT(ListChains(store_, kTimeline).value(),
              ElementsAre(Chain{{first, middle, end}, Index(20), Revision(20), At(50)},
                          Chain{{next}, Index(21), Revision(21), At(21)}));
  model_.AddSegment(21, 22, 22);
  EXPECT_THAT(ListChains(store_, kTimeline).value(),
              ElementsAre(Chain{{first, middle, end, next}, Index(30), Revision(30), At(50)}));
}

TEST_F(CatalogTest, TheCursorWaitsForALongSegmentOfTheNextBlock) {
  const SegmentName inner = model_.AddSegment(2, 2, 1);
  const SegmentName outer = model_.AddSegment(1, kBlockEntries, 1);
  EXPECT_THAT(Drain(*SegmentCursor::New(store_, kTimeline, Index(0))), ElementsAre(outer, inner));
}

TEST_F(CatalogTest, ListingsAreBounded) {
  constexpr uint64_t kBlocks = 50;
  constexpr uint64_t kPerBlock = 16;
  constexpr uint64_t kLength = kBlockEntries / kPerBlock;
  SegmentName tip;
  for (uint64_t i = 1; i < kBlocks * kPerBlock; ++i) {
    tip = model_.AddSegment(i * kLength, (i + 1) * kLength - 1, i);
  }
  EXPECT_THAT(ListNewestSegments(store_, kTimeline, tip.last, 100).value(), ElementsAre(tip));
  EXPECT_EQ(std::exchange(store_.listings, 0), 2);
  EXPECT_EQ(std::exchange(store_.names, 0), 2);
  EXPECT_THAT(ListNewestSegments(store_, kTimeline, Index(0), 1).value(), ElementsAre(tip));
  EXPECT_EQ(std::exchange(store_.listings, 0), 2);
  EXPECT_EQ(FollowChain(store_, kTimeline, {.index = tip.first}).value().last, tip.last);
  EXPECT_EQ(std::exchange(store_.listings, 0), 2);

  store_.names = 0;
  const auto cursor = SegmentCursor::New(store_, kTimeline, Index(0));
  for (size_t delivered = 0; cursor->Next().value(); ++delivered) {
    ASSERT_LE(store_.names - delivered, kBlocks + 2 * kPerBlock);
  }
  EXPECT_EQ(store_.listings, 1 + kBlocks);
}

TEST_F(CatalogTest, SurvivesVanishingBlocksAndFailedListings) {
  const SegmentName kept = model_.AddSegment(1, 1, 1);
  const SegmentName gone = model_.AddSegment(kBlockEntries, kBlockEntries, 1);
  bool fail = false;
  MemoryObjectStore store(model_.bucket(), [&](Call, const std::string& name) {
    if (name != BlockDirectory(kTimeline, gone.last)) return absl::OkStatus();
    if (std::exchange(fail, false)) return absl::UnavailableError("outage");
    return store_.Delete(gone.Path(kTimeline));
  });
  EXPECT_THAT(ListNewestSegments(store, kTimeline, Index(0), 1).value(), ElementsAre(kept));

  model_.AddRaw(gone.Path(kTimeline));
  const BaseName base = model_.AddBase(0, 0);
  fail = true;
  EXPECT_CODE(kUnavailable, FollowChain(store, kTimeline, base));
  fail = true;
  const auto cursor = SegmentCursor::New(store, kTimeline, Index(0));
  EXPECT_CODE(kUnavailable, cursor->Next());
  EXPECT_THAT(Drain(*cursor), ElementsAre(kept));
}

TEST(CatalogProperties, AgreeWithTheModel) {
  for (uint64_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const auto random = NewSeededRandom(seed);
    TimelineModel model;
    model.AddRandomHistory(*random);
    MemoryObjectStore store(model.bucket());
    std::vector<SegmentName> segments = model.All<SegmentName>();
    EXPECT_EQ(ListChains(store, kTimeline).value(), model.Chains());
    EXPECT_EQ(ListGaps(store, kTimeline).value(), model.All<GapName>());
    EXPECT_EQ(ListCheckpoints(store, kTimeline).value(), model.All<CheckpointName>());
    for (const BaseName& base : model.All<BaseName>()) {
      EXPECT_EQ(FollowChain(store, kTimeline, base).value(), TimelineModel::Follow(base, segments));
    }
    if (segments.empty()) continue;

    const Index from = segments[random->Uniform(segments.size())].last - 1 + random->Uniform(3);
    std::erase_if(segments, [&](const SegmentName& segment) { return segment.last < from; });
    const auto delivered = Drain(*SegmentCursor::New(store, kTimeline, from));
    EXPECT_TRUE(std::ranges::is_permutation(delivered, segments));
    EXPECT_TRUE(std::ranges::is_sorted(delivered, {}, &SegmentName::first));
    const size_t limit = random->Uniform(20);
    segments.erase(segments.begin(), segments.end() - std::min(limit, segments.size()));
    EXPECT_EQ(ListNewestSegments(store, kTimeline, from, limit).value(), segments);
  }
}

}  // namespace
}  // namespace kvorum::backup
