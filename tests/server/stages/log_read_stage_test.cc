#include "server/stages/log_read_stage.h"

#include <gtest/gtest.h>

#include "tests/testing/damage_file.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "tests/wal/purge_segments.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

constexpr char kDir[] = "/wal";

class LogReadStageTest : public ::testing::Test {
 protected:
  LogReadStageTest() {
    wal_ = *wal::Wal::Create(env_, kDir, {.node = MemberId(1), .cluster = ClusterId(2)},
                             {.segment_bytes = 512});
    for (uint64_t i = 1; i <= 40; ++i) {
      const LogEntry entry{.term = Term(1), .index = Index(i), .data = SharedBytes("entry")};
      EXPECT_OK(wal_->Append({.term = Term(1), .commit = Index(i)}, {&entry, 1}));
    }
    EXPECT_OK(wal_->Sync());
  }
  void Ask(uint64_t number, uint64_t to, uint64_t first, uint64_t end) {
    stage_.Push({.number = number,
                 .to = MemberId(to),
                 .first = Index(first),
                 .end = Index(end),
                 .term = Term(1),
                 .max_bytes = 1 << 20});
  }
  // Returns the responses since the last call, as "number: indices" or "number: none".
  std::vector<std::string> Responses() {
    while (stage_.Step(Wait::kNo)) {
    }
    return std::exchange(responses_, {});
  }

  ManualClock clock_;
  FaultEnv env_{clock_};
  std::unique_ptr<wal::Wal> wal_;
  std::vector<std::string> responses_;
  LogReadStage stage_{env_, clock_, kDir,
                      [this](uint64_t number, std::optional<std::vector<LogEntry>> entries) {
                        std::string text = std::to_string(number) + ":";
                        if (!entries) text += " none";
                        if (entries) {
                          for (const LogEntry& e : *entries) {
                            text += " " + std::to_string(e.index.value());
                          }
                        }
                        responses_.push_back(text);
                      }};
};

using Lines = std::vector<std::string>;

TEST_F(LogReadStageTest, RespondsForEveryFollower) {
  Ask(1, 7, 1, 4);
  Ask(2, 8, 30, 32);
  EXPECT_EQ(Responses(), (Lines{"1: 1 2 3", "2: 30 31"}));
  Ask(3, 7, 4, 6);
  Ask(4, 8, 32, 33);
  EXPECT_EQ(Responses(), (Lines{"3: 4 5", "4: 32"}));
}

TEST_F(LogReadStageTest, ServesOnlyTheNewestRequestPerFollower) {
  Ask(1, 7, 1, 4);
  Ask(2, 7, 9, 10);
  EXPECT_EQ(Responses(), (Lines{"2: 9"}));
}

TEST_F(LogReadStageTest, FailedReadAlsoGetsAResponse) {
  Ask(1, 7, 41, 42);
  EXPECT_EQ(Responses(), (Lines{"1: none"}));
  env_.FailFromNthCall(FaultEnv::Op::kRead, 1, absl::InternalError("bad sector"));
  Ask(2, 7, 1, 2);
  EXPECT_EQ(Responses(), (Lines{"2: none"}));
  env_.ClearFaults();
  Ask(3, 7, 1, 2);
  EXPECT_EQ(Responses(), (Lines{"3: 1"}));
}

// An open reader can continue in a purged segment, but only until it is closed as idle.
TEST_F(LogReadStageTest, ClosesAnIdleReader) {
  Ask(1, 7, 1, 2);
  EXPECT_EQ(Responses(), (Lines{"1: 1"}));
  EXPECT_OK(wal_->ReleaseLockTo(Index(40)));
  EXPECT_OK(wal::PurgeSegments(env_, kDir, 1).status());
  clock_.Advance(LogReadStage::kIdle - std::chrono::milliseconds(1));
  Ask(2, 7, 2, 3);
  EXPECT_EQ(Responses(), (Lines{"2: 2"}));
  clock_.Advance(LogReadStage::kIdle);
  Ask(3, 7, 3, 4);
  EXPECT_EQ(Responses(), (Lines{"3: none"}));
}

using LogReadStageDeathTest = LogReadStageTest;

TEST_F(LogReadStageDeathTest, CorruptSegmentIsFatalAndIsNamed) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const std::string name = "0000000000000000-0000000000000000.wal";
  const std::string path = JoinPath(kDir, name);
  FlipBitAt(env_, path, env_.ReadFile(path)->find("entry"));
  Ask(1, 7, 1, 2);
  EXPECT_EXIT(Responses(), ::testing::ExitedWithCode(1), "the WAL is damaged.*" + name);
}

}  // namespace
}  // namespace kvorum::server
