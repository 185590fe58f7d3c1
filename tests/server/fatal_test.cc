#include "server/fatal.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

TEST(FatalDeathTest, TheLineIsWrittenAndTheExitCodeIsOne) {
  EXPECT_EXIT(Fatal("no way on", {{"why", "because"}}), ::testing::ExitedWithCode(1),
              R"("level":"fatal".*"msg":"no way on","why":"because")");
}

TEST(FatalDeathTest, TestHandlerTakesPrecedence) {
  SetFatalHandlerForTest([](std::string_view msg) { throw std::string(msg); });
  EXPECT_THROW(Fatal("caught", {}), std::string);
  SetFatalHandlerForTest({});
}

}  // namespace
}  // namespace kvorum::server
