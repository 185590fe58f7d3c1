#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>

#include "server/health/disk_probe.h"
#include "server/health/health_monitor.h"
#include "server/health/link_check.h"
#include "server/health/stall_detector.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

class StallDetectorTest : public ::testing::Test {
 protected:
  static constexpr int kLimit = 8;

  bool Sample() { return detector_.Sample(writer_.Read(), probe_.Read()); }
  void ExpectNoStall(int samples) {
    for (int i = 0; i < samples; ++i) ASSERT_FALSE(Sample()) << i;
  }

  IoActivity writer_;
  IoActivity probe_;
  StallDetector detector_{kLimit};
};

TEST_F(StallDetectorTest, ThreadsThatDoNotRunAreNoStall) { ExpectNoStall(100); }

TEST_F(StallDetectorTest, TheProbeFindsAStallWithoutWrites) {
  probe_.Begin();
  ExpectNoStall(kLimit);
  EXPECT_TRUE(Sample());
  writer_.Begin();
  writer_.End();
  EXPECT_TRUE(Sample()) << "an operation that writes nothing is no progress";
  writer_.Begin();
  EXPECT_TRUE(Sample());
  probe_.End();
  writer_.End();
  EXPECT_FALSE(Sample());
}

TEST_F(StallDetectorTest, ABlockedWriteIsAStallWhileTheProbeIsBlockedToo) {
  writer_.Begin();
  ExpectNoStall(3);
  probe_.Begin();
  ExpectNoStall(kLimit - 3);
  EXPECT_TRUE(Sample());
}

TEST_F(StallDetectorTest, ASlowWriterThatStarvesTheProbeIsNoStall) {
  probe_.Begin();
  for (int i = 0; i < 20; ++i) {
    writer_.OnWritten();
    writer_.Begin();
    ExpectNoStall(kLimit);
  }
}

TEST_F(StallDetectorTest, AWorkingProbeExcusesTheWriterOnlyForAWhile) {
  writer_.Begin();
  for (int i = 0; i <= 2 * kLimit; ++i) {
    probe_.Begin();
    probe_.OnWritten();
    probe_.End();
    EXPECT_EQ(Sample(), i == 2 * kLimit) << i;
  }
}

class DiskProbeTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(env_.CreateDir("/d")); }
  void Step(int times) {
    for (int i = 0; i < times; ++i) {
      probe_.Step();
      clock_.Advance(DiskProbe::kInterval);
    }
  }
  auto Syncs() { return env_.Calls(FaultEnv::Op::kSync); }

  static constexpr Duration kMaxAge = std::chrono::seconds(10);
  ManualClock clock_;
  FaultEnv env_;
  IoActivity writer_;
  DiskProbe probe_{env_, clock_, "/d", writer_, DiskProbe::Writer::kOnThisDisk};
};

TEST_F(DiskProbeTest, SyncsOnceAMinuteWhileIdleAndLeavesNoFile) {
  Step(180);
  EXPECT_EQ(Syncs(), 3);
  EXPECT_THAT(*env_.List("/d"), ::testing::IsEmpty());
  EXPECT_FALSE(probe_.activity().busy());
}

TEST_F(DiskProbeTest, RequestsShareOneWritePerMaximumAge) {
  EXPECT_EQ(probe_.Request(kMaxAge), DiskProbe::Result::kRequested);
  EXPECT_EQ(probe_.Request(kMaxAge), DiskProbe::Result::kPending);
  for (int i = 0; i < 60; ++i) {
    probe_.Request(kMaxAge);
    Step(1);
  }
  EXPECT_EQ(Syncs(), 6);
}

TEST_F(DiskProbeTest, SyncsBesideAWriterOnlyIfThatIsBlocked) {
  writer_.Begin();
  for (int i = 0; i < 100; ++i) {
    writer_.OnWritten();
    EXPECT_EQ(probe_.Request(kMaxAge), DiskProbe::Result::kRecent);
    Step(1);
  }
  EXPECT_EQ(Syncs(), 0);
  Step(2);
  EXPECT_EQ(Syncs(), 2);
}

TEST_F(DiskProbeTest, AccompaniesAWriterOnAnotherDisk) {
  DiskProbe probe(env_, clock_, "/d", writer_, DiskProbe::Writer::kElsewhere);
  for (int i = 1; i <= 3; ++i) {
    writer_.OnWritten();
    probe.Step();
    probe.Step();
    EXPECT_EQ(Syncs(), i);
  }
}

TEST_F(DiskProbeTest, OtherWorkThatBlocksItsThreadIsVisible) {
  probe_.Watch([this] { EXPECT_TRUE(probe_.activity().busy()); });
  EXPECT_FALSE(probe_.activity().busy());
}

TEST_F(DiskProbeTest, ReportsRepeatedErrorsButNotAFullDisk) {
  env_.FailFromNthCall(FaultEnv::Op::kSync, 1, absl::InternalError("I/O error"));
  Step(DiskProbe::kErrorsToFail - 1);
  EXPECT_OK(probe_.failure());
  EXPECT_NE(probe_.Request(kMaxAge), DiskProbe::Result::kRecent);
  Step(1);
  EXPECT_EQ(probe_.failure().message(), "I/O error");
  env_.ClearFaults();
  env_.FailFromNthCall(FaultEnv::Op::kWrite, 1, absl::ResourceExhaustedError("full"));
  Step(10);
  EXPECT_OK(probe_.failure());
}

// The drain of a stopping stage must end although every run takes longer than its interval.
TEST(HealthMonitorTest, StopsOnASlowDisk) {
  ManualClock clock;
  FaultEnv env(clock);
  const Config config;
  Conditions conditions;
  const IoActivity wal;
  std::atomic<int> runs = 0;
  HealthMonitor monitor({.config = &config,
                         .env = &env,
                         .clock = &clock,
                         .conditions = &conditions,
                         .wal = &wal,
                         .measure_space = [&] {
                           clock.Advance(2 * DiskProbe::kInterval);
                           ++runs;
                         }});
  JobStage timers(clock);
  monitor.Start(timers);
  while (runs == 0) std::this_thread::yield();
  monitor.Stop();
}

// Root ignores permissions, so its thread and those that it starts access files as another user.
class DirectoryAccessTest : public ::testing::Test {
 protected:
  void SetUp() override {
    constexpr uid_t kNobody = 65534;
    if (geteuid() == 0) {
      if (chown(root_.path().c_str(), kNobody, kNobody) != 0) GTEST_SKIP() << "no other user";
      setfsuid(kNobody);
    }
    if (!env_.List(root_.path()).ok()) GTEST_SKIP() << "TMPDIR is private";
    config_.data_dir = root_ / "data";
    config_.wal_dir = root_ / "wal";
    for (const char* name : kDirectories) ASSERT_OK(env_.CreateDirs(root_ / name));
    ASSERT_OK(env_.WriteFile(root_ / "data/member/STORE", "store-7\n"));
  }
  void TearDown() override { setfsuid(geteuid()); }

  void SetMode(const char* name, mode_t mode) { ASSERT_EQ(chmod((root_ / name).c_str(), mode), 0); }
  // Runs a monitor until it has checked the directories once, and returns the active details.
  std::string Check() {
    std::atomic<bool> checked = false;
    HealthMonitor monitor({.config = &config_,
                           .env = &env_,
                           .clock = &SystemClock(),
                           .conditions = &conditions_,
                           .wal = &wal_,
                           .measure_space = [&] { checked = true; }});
    JobStage timers(SystemClock());
    monitor.Start(timers);
    while (!checked) std::this_thread::yield();
    monitor.Stop();
    std::string details;
    for (const Condition& condition : conditions_.Active()) details += condition.detail;
    return details;
  }

  static constexpr const char* kDirectories[] = {"data", "data/member", "data/member/snap",
                                                 "data/member/store-7", "wal"};
  Env& env_ = PosixEnv();
  const TempDir root_;
  Config config_;
  Conditions conditions_;
  IoActivity wal_;
};

TEST_F(DirectoryAccessTest, EachDirectoryIsReportedWhileItDeniesAccess) {
  for (const char* name : kDirectories) {
    for (const mode_t mode : {0500U, 0300U, 0600U}) {
      SetMode(name, mode);
      EXPECT_THAT(Check(), ::testing::AllOf(::testing::HasSubstr(root_ / name),
                                            ::testing::HasSubstr("Permission denied")));
      EXPECT_TRUE(conditions_.Has(ConditionType::kDiskFailing, kNoAccessSubject));
      SetMode(name, 0700);
      EXPECT_EQ(Check(), "");
    }
  }
}

TEST_F(DirectoryAccessTest, AProbeThatCannotOpenItsFileDoesNotBlameTheDisk) {
  DiskProbe probe(env_, SystemClock(), root_ / "wal", wal_, DiskProbe::Writer::kOnThisDisk);
  SetMode("wal", 0500);
  for (int i = 0; i < DiskProbe::kErrorsToFail; ++i) probe.Step();
  EXPECT_OK(probe.failure());
  EXPECT_EQ(probe.Request(std::chrono::minutes(1)), DiskProbe::Result::kRecent);
}

class LinkCheckTest : public ::testing::Test {
 protected:
  // Returns true if the link is reported after these samples.
  bool Sample(int samples, bool up) {
    for (int i = 0; i < samples; ++i) {
      check_.Sample({{MemberId(0xb), up ? std::optional(TimePoint()) : std::nullopt}});
    }
    return conditions_.Has(ConditionType::kPeerUnreachable, "b");
  }

  Conditions conditions_;
  LinkCheck check_{conditions_};
};

TEST_F(LinkCheckTest, ShortOutagesAreNotReported) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(Sample(LinkCheck::kSamples - 1, false));
    EXPECT_FALSE(Sample(LinkCheck::kSamples, true));
  }
}

TEST_F(LinkCheckTest, AFlappingLinkIsReportedUntilItsMemberIsRemoved) {
  EXPECT_FALSE(Sample(LinkCheck::kSamples - 1, false));
  EXPECT_FALSE(Sample(1, true));
  EXPECT_TRUE(Sample(1, false));
  check_.Sample({});
  EXPECT_FALSE(conditions_.HasAny(ConditionType::kPeerUnreachable));
}

}  // namespace
}  // namespace kvorum::server
