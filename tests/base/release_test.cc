#include "base/release.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(ReleaseTest, ParsesTwoOrThreeNumbers) {
  EXPECT_EQ(ParseRelease("3.7").value().text(), "3.7.0");
  EXPECT_EQ(ParseRelease("3.7.12").value().text(), "3.7.12");
  EXPECT_EQ(ParseRelease("3.7.12").value().minor_text(), "3.7");
  for (const char* text : {"", "3", "3.x", "3.7.1.1", "-3.7", "3.", "3.7.", "3.7.-1", "3.7.0-rc"}) {
    EXPECT_EQ(ParseRelease(text), std::nullopt) << text;
  }
}

TEST(ReleaseTest, ComparesNumerically) {
  EXPECT_LT(ParseRelease("3.9").value(), ParseRelease("3.10").value());
}

TEST(ReleaseTest, MajorMinorIgnoresEverythingAfterTheSecondNumber) {
  for (const char* text : {"3.7", "3.7.4", "3.7.0-rc.1", "3.7."}) {
    EXPECT_EQ(ParseMajorMinor(text), (Release{.major = 3, .minor = 7})) << text;
  }
  for (const char* text : {"", "3", "3.", "v3.7", "3.7-rc"}) {
    EXPECT_EQ(ParseMajorMinor(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace kvorum
