// The expected checksums are those of Go 1.26's sort.Sort on the same inputs.

#include "server/go_sort.h"

#include <gtest/gtest.h>

#include <functional>
#include <numeric>
#include <vector>

#include "tests/server/portable_random.h"

namespace kvorum::server {
namespace {

// Sorts the indexes 0 to size - 1 and adds their order to `checksum`.
uint32_t AddSortedOrder(uint32_t checksum, int size, const std::function<bool(int, int)>& less) {
  std::vector<int> order(size);
  std::iota(order.begin(), order.end(), 0);
  GoSort(std::span(order), less);
  for (const int index : order) checksum = checksum * 31 + index;
  return checksum;
}

// Returns the checksum of all sizes below 200. `key_at` receives a position and the size.
uint32_t ChecksumOfShape(const std::function<int(int, int, PortableRandom&)>& key_at) {
  PortableRandom random;
  uint32_t checksum = 0;
  for (int size = 0; size < 200; ++size) {
    std::vector<int> keys;
    for (int i = 0; i < size; ++i) keys.push_back(key_at(i, size, random));
    checksum = AddSortedOrder(checksum, size, [&](int a, int b) { return keys[a] < keys[b]; });
  }
  return checksum;
}

TEST(GoSortTest, OrdersTiesInRandomInputLikeGo) {
  EXPECT_EQ(ChecksumOfShape([](int, int n, auto& r) { return r.Below(n / 3 + 1); }), 870868776u);
  EXPECT_EQ(ChecksumOfShape([](int, int, auto& r) { return r.Below(3); }), 1142973766u);
}

TEST(GoSortTest, OrdersTiesInDescendingInputLikeGo) {
  EXPECT_EQ(ChecksumOfShape([](int i, int n, auto&) { return (n - i) / 2; }), 2490312834u);
}

TEST(GoSortTest, OrdersTiesInNearlySortedInputLikeGo) {
  const auto one_appended = [](int i, int n, auto& r) {
    return i == n - 1 ? r.Below(n / 2 + 1) : i / 2;
  };
  const auto some_misplaced = [](int i, int n, auto& r) {
    return r.Below(30) == 0 ? r.Below(n / 2 + 1) : i / 2;
  };
  EXPECT_EQ(ChecksumOfShape(one_appended), 917837582u);
  EXPECT_EQ(ChecksumOfShape(some_misplaced), 2632526880u);
}

// McIlroy's adversary assigns keys during the sort so that every pivot is bad.
TEST(GoSortTest, OrdersTiesInAdversarialInputLikeGo) {
  constexpr int kSize = 500;
  constexpr int kUnassigned = kSize;
  std::vector<int> keys(kSize, kUnassigned);
  keys[kSize / 4] = 1;
  keys[kSize / 4 + 1] = 0;
  int assigned = 4;
  int pivot = 0;
  const auto less = [&](int a, int b) {
    if (keys[a] == kUnassigned && keys[b] == kUnassigned) keys[a == pivot ? a : b] = assigned++ / 2;
    if (keys[b] == kUnassigned) pivot = b;
    if (keys[a] == kUnassigned) pivot = a;
    return keys[a] < keys[b];
  };
  EXPECT_EQ(AddSortedOrder(0, kSize, less), 2291294942u);
}

}  // namespace
}  // namespace kvorum::server
