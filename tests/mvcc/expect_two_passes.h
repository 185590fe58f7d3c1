#pragma once
// Checks that both passes of a two-pass iterator return the same keys and value lengths, in order.

#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "mvcc/backend/backend.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::mvcc {

// `rows` must be at its first row.
inline void ExpectTwoPassesAlike(Iterator& rows) {
  const auto pass = [&rows] {
    std::vector<std::tuple<Bucket, std::string, size_t>> seen;
    for (; rows.Valid(); rows.Next()) {
      seen.emplace_back(rows.bucket(), rows.key(), rows.value().size());
    }
    EXPECT_OK(rows.status());
    return seen;
  };
  const auto first = pass();
  rows.Seek("");
  const auto second = pass();
  EXPECT_FALSE(second.empty());
  EXPECT_TRUE(first == second);
}

}  // namespace kvorum::mvcc
