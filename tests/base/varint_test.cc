#include "base/varint.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(VarintTest, EncodesTheLeastSignificantBitsFirst) {
  std::string bytes;
  AppendVarint(&bytes, 300);
  EXPECT_EQ(bytes, "\xac\x02");
}

TEST(VarintTest, RoundTripsAtEveryLengthBoundary) {
  for (int bits = 0; bits < 64; ++bits) {
    const uint64_t power = uint64_t{1} << bits;
    for (const uint64_t value : {power - 1, power, power | (power - 1)}) {
      std::string bytes;
      AppendVarint(&bytes, value);
      EXPECT_EQ(VarintSize(value), bytes.size()) << value;
      bytes += "rest";
      std::string_view in = bytes;
      uint64_t read = 0;
      ASSERT_TRUE(ReadVarint(&in, &read)) << value;
      EXPECT_EQ(read, value);
      EXPECT_EQ(in, "rest");
    }
  }
}

TEST(VarintTest, RejectsTruncatedOrOverlongInputWithoutConsumingIt) {
  const std::string overlong = std::string(kMaxVarintBytes, '\x80') + '\x01';
  for (const std::string& bytes : {std::string(), std::string("\x80"), overlong}) {
    std::string_view in = bytes;
    uint64_t value = 0;
    EXPECT_FALSE(ReadVarint(&in, &value));
    EXPECT_EQ(in, bytes);
  }
}

}  // namespace
}  // namespace kvorum
