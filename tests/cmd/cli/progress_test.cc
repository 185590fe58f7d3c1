#include "cmd/cli/progress.h"

#include <gtest/gtest.h>

#include "tests/cmd/kvorumutl/tool_fixture.h"

namespace kvorum::utl {
namespace {

using ProgressTest = ToolTest;

TEST_F(ProgressTest, TerminalUpdatesStartAfterASecondAndAreRateLimited) {
  terminal_ = true;
  const cli::CommandContext where = context();
  {
    cli::Progress progress(where, "reading", 200);
    progress.Add(50);
    EXPECT_EQ(err(), "");
    clock_.Advance(std::chrono::seconds(1));
    progress.Add(50);
    EXPECT_EQ(err(), "\r\033[Kreading: 50 %");
    progress.Add(50);
    EXPECT_EQ(err(), "\r\033[Kreading: 50 %");
    clock_.Advance(std::chrono::seconds(1));
    progress.Add(1000);  // pages that were read twice
    EXPECT_EQ(err(), "\r\033[Kreading: 50 %\r\033[Kreading: 99 %");
  }
  EXPECT_EQ(err(), "\r\033[Kreading: 50 %\r\033[Kreading: 99 %\r\033[K");
}

TEST_F(ProgressTest, ClearsItsLineForOtherOutput) {
  terminal_ = true;
  const cli::CommandContext where = context();
  cli::Progress progress(where, "reading", 200);
  progress.Hide();
  EXPECT_EQ(err(), "");
  clock_.Advance(std::chrono::seconds(1));
  progress.Add(20);
  progress.Hide();
  progress.Hide();
  EXPECT_EQ(err(), "\r\033[Kreading: 10 %\r\033[K");
}

TEST_F(ProgressTest, ShowsElapsedTimeWithoutATotal) {
  terminal_ = true;
  const cli::CommandContext where = context();
  cli::Progress progress(where, "tidying", 0);
  clock_.Advance(std::chrono::seconds(12));
  progress.Add(0);
  EXPECT_EQ(err(), "\r\033[Ktidying: 12 s");
}

TEST_F(ProgressTest, PrintsNothingToAPipe) {
  const cli::CommandContext where = context();
  {
    cli::Progress progress(where, "reading", 200);
    clock_.Advance(std::chrono::hours(1));
    progress.Add(100);
  }
  EXPECT_EQ(err(), "");
}

TEST_F(ProgressTest, CountsFileReads) {
  terminal_ = true;
  const cli::CommandContext where = context();
  cli::Progress progress(where, "reading", 8);
  mvcc::boltfile::StringFile file("12345678");
  const std::unique_ptr<File> watched = cli::WatchReads(file, progress);
  clock_.Advance(std::chrono::seconds(1));
  std::string two(2, ' ');
  ASSERT_EQ(*watched->ReadAt(4, two), 2u);
  EXPECT_EQ(two, "56");
  EXPECT_EQ(err(), "\r\033[Kreading: 25 %");
  EXPECT_FALSE(watched->WriteAt(0, "x").ok());
}

}  // namespace
}  // namespace kvorum::utl
