#include "base/log/log_setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/files/env.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::log {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;

class LogSetupTest : public ::testing::Test {
 protected:
  ~LogSetupTest() override { EXPECT_OK(Configure({})); }

  std::string Read(const std::string& name) { return *PosixEnv().ReadFile(dir_ / name); }

  const TempDir dir_;
};

TEST_F(LogSetupTest, EachOutputHasAllLines) {
  ASSERT_OK(Install({.format = LineFormat::kConsole, .outputs = {dir_ / "a", dir_ / "b"}}));
  LOG_INFO("one", {"n", 1});
  LOG_WARN("two");
  Flush();
  EXPECT_THAT(Read("a"), MatchesRegex("[^\t]+\tinfo\tlog/log_setup_test.cc:[0-9]+\tone\t"
                                      "\\{\"n\": 1\\}\n.*\ttwo\n"));
  EXPECT_EQ(Read("a"), Read("b"));
}

TEST_F(LogSetupTest, FatalLineFlushesImmediately) {
  ASSERT_OK(Install({.outputs = {dir_ / "a"}}));
  LOG_INFO("what came before");
  Write(Level::kFatal, "the end", {});
  EXPECT_THAT(Read("a"), MatchesRegex(".*what came before.*\n.*the end.*\n"));
}

TEST_F(LogSetupTest, ARotatedFileIsOneOfTheOutputs) {
  ASSERT_OK(Install({.outputs = {dir_ / "a.log"}, .rotation = Rotation{.file_bytes_max = 1}}));
  LOG_INFO("one");
  LOG_INFO("two");
  Flush();
  EXPECT_THAT(Read("a.log"), HasSubstr("two"));
  EXPECT_EQ(PosixEnv().List(dir_.path())->size(), 2u);
}

TEST_F(LogSetupTest, OpenFailureKeepsTheOldLogger) {
  ASSERT_OK(Install({.outputs = {dir_ / "a"}}));
  EXPECT_EQ(std::string(Install({.outputs = {dir_.path()}}).message()),
            "open sink \"" + dir_.path() + "\": open " + dir_.path() + ": is a directory");
  LOG_INFO("still here");
  Flush();
  EXPECT_THAT(Read("a"), HasSubstr("still here"));
}

}  // namespace
}  // namespace kvorum::log
