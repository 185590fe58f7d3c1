#include "api/tracing/sampling.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum::api {
namespace {

constexpr char kValid[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

TEST(TraceParentTest, ParsesAllFields) {
  const std::optional<TraceParent> parent = ParseTraceParent(kValid);
  ASSERT_TRUE(parent.has_value());
  EXPECT_EQ(parent->trace.high, 0x0af7651916cd43ddu);
  EXPECT_EQ(parent->trace.low, 0x8448eb211c80319cu);
  EXPECT_EQ(parent->span, 0xb7ad6b7169203331u);
  EXPECT_TRUE(parent->sampled);
}

TEST(TraceParentTest, OnlyTheLowestFlagBitMeansSampled) {
  std::string header = kValid;
  header.back() = '0';
  EXPECT_FALSE(ParseTraceParent(header)->sampled);
  header.back() = '2';  // The flag for a random trace ID.
  EXPECT_FALSE(ParseTraceParent(header)->sampled);
  header.back() = '3';
  EXPECT_TRUE(ParseTraceParent(header)->sampled);
}

TEST(TraceParentTest, LaterVersionsMayHaveMoreFields) {
  const std::string parts = std::string(kValid).substr(2);
  EXPECT_TRUE(ParseTraceParent("01" + parts).has_value());
  EXPECT_TRUE(ParseTraceParent("fe" + parts + "-more").has_value());
  EXPECT_FALSE(ParseTraceParent("01" + parts + "more").has_value());
}

TEST(TraceParentTest, IgnoresMalformedHeaders) {
  const std::string valid = kValid;
  for (const std::string& header :
       {std::string(), std::string("00"), valid.substr(0, 54), valid + "-", valid + "-more",
        "ff" + valid.substr(2), "0g" + valid.substr(2), " " + valid, valid + " ",
        std::string("00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01"),
        std::string("00-00000000000000000000000000000000-b7ad6b7169203331-01"),
        std::string("00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01"),
        std::string("00_0af7651916cd43dd8448eb211c80319c_b7ad6b7169203331_01"),
        std::string("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-04"),
        std::string("00-0af7651916cd43dd8448eb211c80319-cb7ad6b7169203331-01"),
        std::string(55, '-'), std::string(1 << 20, '0')}) {
    EXPECT_FALSE(ParseTraceParent(header).has_value()) << header.substr(0, 80);
  }
}

TEST(SamplerTest, SamplesByTraceId) {
  const TraceId lowest = {.high = ~uint64_t{0}, .low = 1};
  const TraceId middle = {.low = uint64_t{1} << 63};
  const TraceId highest = {.low = ~uint64_t{0}};
  EXPECT_FALSE(Sampler(0).Takes(lowest));
  EXPECT_TRUE(Sampler(1).Takes(lowest));
  EXPECT_FALSE(Sampler(499'999).Takes(middle));
  EXPECT_TRUE(Sampler(500'001).Takes(middle));
  EXPECT_FALSE(Sampler(999'999).Takes(highest));
  EXPECT_TRUE(Sampler(1'000'000).Takes(highest));
}

}  // namespace
}  // namespace kvorum::api
