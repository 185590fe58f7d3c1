#include "base/failpoint/failpoint_terms.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/testing/expect_ok.h"

namespace kvorum::failpoint {
namespace {

using ::testing::ElementsAre;
using ::testing::ExitedWithCode;
using ::testing::Optional;

// Evaluates the terms `passes` times and returns the texts, with "-" for no value.
std::vector<std::string> PassTexts(const std::string& text, int passes) {
  const auto terms = Terms::Parse("test", text);
  EXPECT_OK(terms.status()) << text;
  std::vector<std::string> all;
  for (int i = 0; i < passes; ++i) {
    const std::optional<Value> value = (*terms)->Pass();
    all.push_back(value ? std::get<std::string>(*value) : "-");
  }
  return all;
}

std::optional<Value> PassOnce(const std::string& text) {
  const auto terms = Terms::Parse("test", text);
  EXPECT_OK(terms.status()) << text;
  return (*terms)->Pass();
}

TEST(FailpointTermsTest, AdvancesToTheNextTermWhenTheCountIsExhausted) {
  EXPECT_THAT(PassTexts(R"(2*return("a")->1*return("b c"))", 4), ElementsAre("a", "a", "b c", "-"));
  EXPECT_THAT(PassTexts(R"(1*return("a")->return("b"))", 3), ElementsAre("a", "b", "b"));
  EXPECT_THAT(PassTexts(R"(1*off->return("b"))", 2), ElementsAre("-", "b"));
}

TEST(FailpointTermsTest, ValuesHaveTypes) {
  EXPECT_EQ(PassOnce("off"), std::nullopt);
  EXPECT_THAT(PassOnce("return"), Optional(Value()));
  EXPECT_THAT(PassOnce("return()"), Optional(Value()));
  EXPECT_THAT(PassOnce("return(true)"), Optional(Value(true)));
  EXPECT_THAT(PassOnce("return(-12)"), Optional(Value(int64_t{-12})));
  EXPECT_THAT(PassOnce(R"(return(""))"), Optional(Value(std::string())));
}

TEST(FailpointTermsTest, CountsHits) {
  ASSERT_OK_AND_ASSIGN(const auto terms, Terms::Parse("test", "10*sleep(0)->1*return"));
  EXPECT_EQ(terms->count(), 0);
  for (int i = 0; i < 12; ++i) (void)terms->Pass();
  EXPECT_EQ(terms->count(), 11);
}

TEST(FailpointTermsTest, PercentageSetsTheHitRate) {
  constexpr int kPasses = 2000;
  const auto hits = [](const std::string& text) {
    const auto terms = Terms::Parse("test", text);
    EXPECT_OK(terms.status());
    for (int i = 0; i < kPasses; ++i) (void)(*terms)->Pass();
    return (*terms)->count();
  };
  EXPECT_EQ(hits("0.0%off"), 0);
  EXPECT_EQ(hits("100%off"), kPasses);
  EXPECT_EQ(hits("100.0%3*off"), 3);
  // These bounds fail by chance less than once in 10^20 runs.
  EXPECT_GT(hits("50.0%off"), kPasses / 4);
  EXPECT_LT(hits("50%off"), kPasses * 3 / 4);
}

TEST(FailpointTermsTest, SleepsAtLeastTheGivenDuration) {
  for (const char* const text : {"sleep(20)", R"(sleep("20ms"))"}) {
    const TimePoint begin = std::chrono::steady_clock::now();
    EXPECT_EQ(PassOnce(text), std::nullopt);
    EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(20)) << text;
  }
}

TEST(FailpointTermsTest, Prints) {
  testing::internal::CaptureStdout();
  (void)PassOnce("print");
  EXPECT_EQ(testing::internal::GetCapturedStdout(), "failpoint print: test\n");
}

TEST(FailpointTermsTest, RejectsInvalidTerms) {
  for (const char* const text : {"",
                                 "of",
                                 "5*",
                                 "5",
                                 "5off",
                                 "1.5*off",
                                 "x%off",
                                 "off->",
                                 "off off",
                                 "->off",
                                 "offline",
                                 "return(",
                                 "return(1",
                                 "return(x)",
                                 R"(return("a)",
                                 R"(return("a\"b"))",
                                 "sleep",
                                 "sleep()",
                                 "sleep(true)",
                                 R"(sleep("10"))",
                                 "panic->panik"}) {
    EXPECT_EQ(Terms::Parse("test", text).status(),
              absl::InvalidArgumentError("failpoint: could not parse terms"))
        << text;
  }
}

class FailpointPanicDeathTest : public ::testing::Test {
 protected:
  FailpointPanicDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(FailpointPanicDeathTest, ExitsLikeAGoPanic) {
  EXPECT_EXIT((void)PassOnce("panic"), ExitedWithCode(2), "^panic: failpoint panic: test\n$");
  EXPECT_EXIT((void)PassOnce(R"(panic("why"))"), ExitedWithCode(2), "failpoint panic: why\n");
}

TEST_F(FailpointPanicDeathTest, WaitsUntilHoldsAreReleased) {
  const auto work = [] {
    std::shared_ptr<const void> held = HoldUpPanics();
    std::thread thread([] { (void)PassOnce("panic"); });
    std::fputs("answered\n", stderr);
    held.reset();
    thread.join();
  };
  EXPECT_EXIT(work(), ExitedWithCode(2), "^answered\npanic: ");
}

}  // namespace
}  // namespace kvorum::failpoint
