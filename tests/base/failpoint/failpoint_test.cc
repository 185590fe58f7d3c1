// Compiled with KVORUM_FAILPOINTS in every build.

#include "base/failpoint/failpoint.h"

#include <absl/synchronization/notification.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>

#include "tests/testing/expect_ok.h"

namespace kvorum::failpoint {
namespace {

using ::testing::Contains;
using ::testing::Optional;

void PassPlain() { FAILPOINT(testPlain); }
std::optional<std::string> PassText() { return FAILPOINT_TEXT(testText); }

// Returns the ID of the thread on which the continuation runs.
std::thread::id PassAsideOnce() {
  std::thread::id id;
  absl::Notification done;
  FAILPOINT_ASIDE(testAside, [&id, &done] {
    id = std::this_thread::get_id();
    done.Notify();
  });
  done.WaitForNotification();
  return id;
}

TEST(FailpointTest, IsRegisteredBeforeItIsReached) {
  EXPECT_THAT(Names(), Contains("testPlain"));
  EXPECT_EQ(Find("testPlain").status(),
            absl::FailedPreconditionError("failpoint: failpoint is disabled"));
}

TEST(FailpointTest, FollowsItsTermsUntilDisabled) {
  PassPlain();
  ASSERT_OK(Enable("testPlain", "return"));
  PassPlain();
  PassPlain();
  ASSERT_OK_AND_ASSIGN(const auto terms, Find("testPlain"));
  EXPECT_EQ(terms->count(), 2);
  ASSERT_OK(Disable("testPlain"));
  PassPlain();
  EXPECT_EQ(terms->count(), 2);
  EXPECT_CODE(kFailedPrecondition, Disable("testPlain"));
}

TEST(FailpointTest, ReturnsAStringToTheCallSite) {
  EXPECT_EQ(PassText(), std::nullopt);
  ASSERT_OK(Enable("testText", R"(1*return("no space")->return(1))"));
  EXPECT_THAT(PassText(), Optional(std::string("no space")));
  EXPECT_EQ(PassText(), std::nullopt) << "a number";
  ASSERT_OK(Disable("testText"));
}

TEST(FailpointTest, SleepsOnASeparateThread) {
  EXPECT_EQ(PassAsideOnce(), std::this_thread::get_id());
  ASSERT_OK(Enable("testAside", "sleep(1)"));
  EXPECT_NE(PassAsideOnce(), std::this_thread::get_id());
  ASSERT_OK(Disable("testAside"));
}

TEST(FailpointTest, ListEnablesSeveralFailpoints) {
  ASSERT_OK(EnableAll(R"(;testPlain=off;;testText=return("x");)"));
  EXPECT_OK(Find("testPlain").status());
  EXPECT_OK(Find("testText").status());
  ASSERT_OK(Disable("testPlain"));
  ASSERT_OK(Disable("testText"));
  EXPECT_OK(EnableAll(""));

  EXPECT_EQ(EnableAll("testPlain=off;testText"),
            absl::InvalidArgumentError("bad failpoint \"testText\""));
  EXPECT_CODE(kInvalidArgument, EnableAll("testPlain=off=off"));
  EXPECT_CODE(kFailedPrecondition, Find("testPlain")) << "nothing of a bad list counts";
  EXPECT_EQ(EnableAll("testOther=off"), absl::NotFoundError("failpoint: failpoint does not exist"));
}

}  // namespace
}  // namespace kvorum::failpoint
