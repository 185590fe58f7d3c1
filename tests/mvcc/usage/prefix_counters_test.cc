#include "mvcc/usage/prefix_counters.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace kvorum::mvcc {
namespace {

TEST(PrefixCountersTest, CountsEveryPrefixOfAKey) {
  std::mt19937 random(1);
  const auto word = [&] {
    std::string text;
    for (size_t n = 1 + random() % 4; n > 0; --n) text += "ab\xff"[random() % 3];
    return text;
  };
  for (size_t count = 0; count < 40; ++count) {
    std::set<std::string> sorted;
    while (sorted.size() < count) sorted.insert(word());
    const std::vector<std::string> prefixes(sorted.begin(), sorted.end());
    PrefixCounters counters(prefixes);
    std::vector<int64_t> expected(count);
    for (int delta = -20; delta < 80; ++delta) {
      const std::string key = word();
      counters.Add(key, delta);
      for (size_t i = 0; i < count; ++i) expected[i] += key.starts_with(prefixes[i]) ? delta : 0;
    }
    for (size_t i = 0; i < count; ++i) EXPECT_EQ(counters.bytes(i), expected[i]) << prefixes[i];
  }
}

}  // namespace
}  // namespace kvorum::mvcc
