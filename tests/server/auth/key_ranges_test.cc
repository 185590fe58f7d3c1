#include "server/auth/key_ranges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace kvorum::server {
namespace {

const std::string kFrom("\0", 1);

TEST(KeyRangesTest, SingleKeyCoversOnlyItself) {
  KeyRanges ranges;
  ranges.Add("b", "");
  EXPECT_TRUE(ranges.Cover("b", ""));
  for (const char* other : {"a", "b1", "c"}) EXPECT_FALSE(ranges.Cover(other, "")) << other;
  EXPECT_FALSE(ranges.Cover("b", "c"));
  EXPECT_FALSE(ranges.Cover("b", kFrom));
}

TEST(KeyRangesTest, RangeCoversItsSubranges) {
  KeyRanges ranges;
  ranges.Add("b", "d");
  EXPECT_TRUE(ranges.Cover("b", "d"));
  EXPECT_TRUE(ranges.Cover("c", ""));
  EXPECT_TRUE(ranges.Cover("c", "c5"));
  EXPECT_FALSE(ranges.Cover("d", ""));
  EXPECT_FALSE(ranges.Cover("a", "c"));
  EXPECT_FALSE(ranges.Cover("c", "d1"));
  EXPECT_FALSE(ranges.Cover("c", kFrom));
}

TEST(KeyRangesTest, OpenEndedRangeCoversAllLaterKeys) {
  KeyRanges ranges;
  ranges.Add("m", kFrom);
  EXPECT_TRUE(ranges.Cover("m", kFrom));
  EXPECT_TRUE(ranges.Cover("\xff\xff", ""));
  EXPECT_TRUE(ranges.Cover("n", "z"));
  EXPECT_FALSE(ranges.Cover("l", kFrom));
}

TEST(KeyRangesTest, MergesAdjacentAndOverlappingRangesInAnyOrder) {
  const std::pair<std::string, std::string> chunks[] = {
      {"c", "e"}, {"a", "c"}, {"f", kFrom}, {"d", "f"}, {"b", ""}};
  int order[] = {0, 1, 2, 3, 4};
  do {
    KeyRanges ranges;
    for (const int i : order) ranges.Add(chunks[i].first, chunks[i].second);
    EXPECT_TRUE(ranges.Cover("a", kFrom));
    EXPECT_TRUE(ranges.Cover("b", "z"));
    EXPECT_FALSE(ranges.Cover("A", "b"));
  } while (std::next_permutation(std::begin(order), std::end(order)));
}

TEST(KeyRangesTest, AGapIsNotCovered) {
  KeyRanges ranges;
  ranges.Add("a", "b");
  ranges.Add("c", "d");
  EXPECT_FALSE(ranges.Cover("a", "d"));
  EXPECT_FALSE(ranges.Cover("b", ""));
  ranges.Add("b", "b5");
  EXPECT_FALSE(ranges.Cover("a", "d"));
  ranges.Add("b5", "c");
  EXPECT_TRUE(ranges.Cover("a", "d"));
}

TEST(KeyRangesTest, PermissionRangesMustBeNonEmpty) {
  EXPECT_TRUE(IsPermissionRange("a", ""));
  EXPECT_TRUE(IsPermissionRange("a", "b"));
  EXPECT_TRUE(IsPermissionRange("a", kFrom));
  EXPECT_FALSE(IsPermissionRange("", "b"));
  EXPECT_FALSE(IsPermissionRange("b", "b"));
  EXPECT_FALSE(IsPermissionRange("b", "a"));
  KeyRanges ranges;
  ranges.Add("b", "a");
  ranges.Add("", "b");
  EXPECT_FALSE(ranges.Cover("a", ""));
  EXPECT_FALSE(ranges.Cover("", ""));
}

}  // namespace
}  // namespace kvorum::server
