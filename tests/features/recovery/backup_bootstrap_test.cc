// Tests the choice of a point. tests/compat/healing restores real backups.

#include "features/recovery/backup_bootstrap.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/testing/memory_object_store.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::recovery {
namespace {

using Flags = backup::Options::Bootstrap;
using ::testing::HasSubstr;

constexpr char kOlder[] = "20260101T000000Z-0000000a";
constexpr char kNewer[] = "20260102T000000Z-00000001";
constexpr Flags::Mode kRestore = Flags::Mode::kRestore;

class BackupBootstrapTest : public ::testing::Test {
 protected:
  BackupBootstrapTest() {
    target_.store = std::make_unique<backup::MemoryObjectStore>(
        bucket_, [this](auto, const std::string&) { return failure_; });
  }

  void Add(const std::string& path) {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects[path] = "";
  }
  void AddBase(const std::string& timeline, uint64_t index) {
    Add(backup::BaseName{.index = Index(index), .revision = Revision(1)}.Path(timeline));
  }
  // Each entry has created the revision of its index.
  void AddSegment(const std::string& timeline, uint64_t first, int64_t last) {
    Add(backup::SegmentName{.first = Index(first),
                            .last = Index(static_cast<uint64_t>(last)),
                            .revision = Revision(last)}
            .Path(timeline));
  }
  StatusOr<std::string> Choose(const Flags& flags) {
    return BackupBootstrap(flags, &target_, &PosixEnv(), &SystemClock()).ChoosePoint();
  }
  void DeleteAll() {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects.clear();
  }
  void Found(const Flags& flags) {
    BackupBootstrap source(flags, &target_, &PosixEnv(), &SystemClock());
    ASSERT_TRUE(source.ChoosePoint().ok());
    source.RecordBootstrap();
  }
  std::string ErrorOf(const Flags& flags) { return std::string(Choose(flags).status().message()); }

  const std::shared_ptr<backup::MemoryBucket> bucket_ = std::make_shared<backup::MemoryBucket>();
  Status failure_;
  backup::Target target_;
};

TEST_F(BackupBootstrapTest, WithoutABackupTheClusterStartsEmptyUnlessAPointIsNamed) {
  EXPECT_EQ(Choose({}).value(), "");
  EXPECT_EQ(Choose({.mode = kRestore, .timeline = "latest", .bump_revision = 5}).value(), "");
  EXPECT_THAT(ErrorOf({.mode = kRestore, .timeline = kOlder}), HasSubstr("no backup"));
  EXPECT_THAT(ErrorOf({.mode = kRestore, .revision = 3}), HasSubstr("no backup"));
}

TEST_F(BackupBootstrapTest, ARestoreOfAClusterThatHasExistedNeedsABackup) {
  const auto choose = [this](const Flags& flags) {
    BackupBootstrap source(flags, &target_, &PosixEnv(), &SystemClock());
    source.RequireBackup();
    return source.ChoosePoint();
  };
  EXPECT_TRUE(absl::IsNotFound(choose({.mode = kRestore}).status()));
  EXPECT_EQ(choose({}).value(), "") << "other modes ignore --initial-cluster-state";
  AddBase(kOlder, 4);
  EXPECT_THAT(choose({.mode = kRestore}).value(), HasSubstr(kOlder));
}

TEST_F(BackupBootstrapTest, AFailingTargetIsNotAnEmptyOne) {
  failure_ = absl::UnavailableError("timeout");
  EXPECT_THAT(ErrorOf({}), HasSubstr("timeout"));
  EXPECT_THAT(ErrorOf({.mode = kRestore}), HasSubstr("timeout"));
  EXPECT_EQ(Choose({.mode = Flags::Mode::kEmpty}).value(), "");
}

TEST_F(BackupBootstrapTest, ATimelineWithoutABaseSnapshotCountsAsABackup) {
  AddSegment(kOlder, 1, 5);
  EXPECT_TRUE(absl::IsAlreadyExists(Choose({}).status()));
  EXPECT_THAT(ErrorOf({.mode = kRestore}), HasSubstr("no base snapshot"));
}

TEST_F(BackupBootstrapTest, SeveralTimelinesNeedAChoice) {
  AddBase(kOlder, 4);
  AddSegment(kOlder, 3, 9);
  const std::string older = std::string("entry 9 of timeline ") + kOlder;
  EXPECT_EQ(Choose({.mode = kRestore}).value(), older);
  EXPECT_THAT(ErrorOf({.mode = kRestore, .timeline = kNewer}), HasSubstr("has no timeline"));
  AddBase(kNewer, 5);
  EXPECT_THAT(ErrorOf({.mode = kRestore}), HasSubstr("2 timelines"));
  EXPECT_EQ(Choose({.mode = kRestore, .timeline = kOlder}).value(), older);
  EXPECT_EQ(Choose({.mode = kRestore, .timeline = "latest"}).value(),
            std::string("entry 5 of timeline ") + kNewer);
}

TEST_F(BackupBootstrapTest, WritesAfterAMissingSegmentAreNotDroppedSilently) {
  AddBase(kOlder, 4);
  AddSegment(kOlder, 5, 9);
  AddSegment(kOlder, 12, 20);
  EXPECT_THAT(ErrorOf({.mode = kRestore}), HasSubstr("--backup-restore-revision=9"));
  EXPECT_THAT(Choose({.mode = kRestore, .revision = 9}).value(), HasSubstr("revision 9"));
  AddBase(kOlder, 15);
  EXPECT_THAT(Choose({.mode = kRestore}).value(), HasSubstr("entry 20"));
}

TEST_F(BackupBootstrapTest, WritesInAGapAtTheEndAreNotDroppedSilently) {
  AddBase(kOlder, 4);
  AddSegment(kOlder, 5, 9);
  Add(backup::GapName{.first = Index(10), .last = Index(500)}.Path(kOlder));
  EXPECT_THAT(ErrorOf({.mode = kRestore}), HasSubstr("--backup-restore-revision=9"));
  AddSegment(kOlder, 10, 500);
  EXPECT_THAT(Choose({.mode = kRestore}).value(), HasSubstr("entry 500"));
}

TEST_F(BackupBootstrapTest, OneTimeSettingsCreateOnlyOneCluster) {
  for (const Flags& flags :
       {Flags{.mode = Flags::Mode::kEmpty}, Flags{.mode = kRestore, .timeline = kOlder},
        Flags{.mode = kRestore, .timeline = kOlder, .revision = 7},
        Flags{.mode = kRestore, .timeline = "latest", .revision = 7}}) {
    DeleteAll();
    AddBase(kOlder, 4);
    Found(flags);
    EXPECT_EQ(ErrorOf(flags), "") << "a slower founder, or a repetition of a failed bootstrap";
    AddBase(kNewer, 4);
    EXPECT_THAT(ErrorOf(flags), HasSubstr("already created a cluster"));
    EXPECT_THAT(Choose({.mode = kRestore, .timeline = "latest"}).value(), HasSubstr(kNewer));
    EXPECT_EQ(ErrorOf({.mode = kRestore, .timeline = kOlder, .revision = 6}), "");
  }
}

TEST_F(BackupBootstrapTest, RestoringTheLatestTimelineMayStaySet) {
  const Flags flags{.mode = kRestore, .timeline = "latest"};
  AddBase(kOlder, 4);
  Found(flags);
  AddBase(kNewer, 4);
  EXPECT_THAT(Choose(flags).value(), HasSubstr(kNewer));
}

// The literal names are those of layout 1.
TEST_F(BackupBootstrapTest, ReadsStoredBootstrapRecordsExceptForACommand) {
  AddBase(kOlder, 4);
  AddSegment(kOlder, 5, 9);
  Add("v1/bootstrap/empty/0");
  Add("v1/bootstrap/restore-20260101T000000Z-0000000a-7/20260101T000000Z-0000000a");
  EXPECT_THAT(ErrorOf({.mode = Flags::Mode::kEmpty}), HasSubstr("delete v1/bootstrap/empty at"));
  EXPECT_THAT(Choose({.mode = kRestore}).value(), HasSubstr("entry 9"));
  AddBase(kNewer, 4);
  EXPECT_THAT(ErrorOf({.mode = kRestore, .timeline = kOlder, .revision = 7}), HasSubstr(kNewer));
  const BackupBootstrap source({}, &target_, &PosixEnv(), &SystemClock());
  const auto command = source.ForCommand({.flags = {{"timeline", kOlder}, {"to-revision", "7"}}});
  EXPECT_THAT(command->ChoosePoint().value(), HasSubstr("revision 7"));
}

TEST_F(BackupBootstrapTest, ACommandIgnoresTheServersFlagsAndNeverGuesses) {
  const BackupBootstrap source({.mode = Flags::Mode::kEmpty, .timeline = "latest"}, &target_,
                               &PosixEnv(), &SystemClock());
  const auto choose = [&source](const std::map<std::string, std::string>& flags) {
    const StatusOr<std::string> point = source.ForCommand({.flags = flags})->ChoosePoint();
    return point.value_or(point.status().ToString());
  };
  EXPECT_THAT(choose({}), HasSubstr("no backup"));
  AddBase(kOlder, 4);
  AddSegment(kOlder, 5, 9);
  AddSegment(kOlder, 12, 20);
  AddBase(kNewer, 4);
  EXPECT_THAT(choose({}), HasSubstr("set --timeline"));
  EXPECT_THAT(choose({{"timeline", kOlder}}), HasSubstr("pass --to-revision=9"));
  EXPECT_EQ(choose({{"timeline", kOlder}, {"to-revision", "9"}}),
            std::string("revision 9 of timeline ") + kOlder);
}

TEST_F(BackupBootstrapTest, ACommandRefusesARevisionThatNoChainCanHave) {
  const BackupBootstrap source({}, &target_, &PosixEnv(), &SystemClock());
  const auto choose = [&source](int revision) {
    return source.ForCommand({.flags = {{"to-revision", std::to_string(revision)}}})
        ->ChoosePoint()
        .status();
  };
  Add(backup::BaseName{.index = Index(4), .revision = Revision(4)}.Path(kOlder));
  AddSegment(kOlder, 5, 9);
  Add(backup::BaseName{.index = Index(15), .revision = Revision(15)}.Path(kOlder));
  // The revision in a name is only a lower bound.
  Add(backup::SegmentName{.first = Index(16), .last = Index(20), .revision = Revision(17)}.Path(
      kOlder));
  for (const int revision : {4, 9, 15, 20}) EXPECT_TRUE(choose(revision).ok()) << revision;
  for (const int revision : {3, 10, 14, 21}) {
    EXPECT_TRUE(absl::IsOutOfRange(choose(revision))) << revision;
  }
}

TEST_F(BackupBootstrapTest, ACommandAcceptsTheRevisionOfARestorePoint) {
  Add(backup::BaseName{.index = Index(9), .revision = Revision(7), .expiry = backup::Timestamp()}
          .Path(kOlder));
  BackupBootstrap source({}, &target_, &PosixEnv(), &SystemClock());
  EXPECT_TRUE(source.ForCommand({.flags = {{"to-revision", "7"}}})->ChoosePoint().ok());
  EXPECT_FALSE(source.ForCommand({.flags = {{"to-revision", "8"}}})->ChoosePoint().ok());
}

TEST_F(BackupBootstrapTest, ARestoreRereadsTheKeyFile) {
  target_.reload_keys = [] { return backup::KeyRing::Parse(std::string(64, '2')); };
  AddBase(kOlder, 1);
  const TempDir dir;
  const BackupBootstrap server({}, &target_, &PosixEnv(), &SystemClock());
  const auto source = server.ForCommand({});
  ASSERT_TRUE(source->ChoosePoint().ok());
  EXPECT_FALSE(
      source->Restore(dir.path(), [](const std::string&) { return absl::OkStatus(); }).ok());
  EXPECT_EQ(target_.keys.Get().FirstId(), target_.reload_keys()->FirstId());
}

TEST_F(BackupBootstrapTest, TheDescriptionChangesWhenAnyTimelineBeginsOrGrows) {
  BackupBootstrap source({}, &target_, &PosixEnv(), &SystemClock());
  AddSegment(kOlder, 5, 9);
  const auto first = source.DescribeTimelines().value();
  EXPECT_EQ(source.DescribeTimelines().value(), first);
  AddBase(kNewer, 4);
  const auto second = source.DescribeTimelines().value();
  EXPECT_NE(second, first);
  AddSegment(kOlder, 10, 10);
  EXPECT_NE(source.DescribeTimelines().value(), second);
}

TEST_F(BackupBootstrapTest, LatestIsAmbiguousIfAnOlderTimelineEndsLater) {
  const auto write = [this](const char* timeline, uint64_t index, int second, uint64_t request) {
    Add(backup::SegmentName{.first = Index(index),
                            .last = Index(index),
                            .time = backup::Timestamp(std::chrono::seconds(second)),
                            .request = request}
            .Path(timeline));
  };
  const Flags latest{.mode = kRestore, .timeline = "latest"};
  AddBase(kOlder, 4);
  AddBase(kNewer, 4);
  write(kNewer, 5, 100, 1);
  write(kOlder, 5, 101, 1);
  EXPECT_THAT(Choose(latest).value(), HasSubstr(kNewer));
  write(kOlder, 6, 200, 2);
  EXPECT_THAT(ErrorOf(latest), HasSubstr(std::string(kOlder) + " continues until"));
  EXPECT_THAT(Choose({.mode = kRestore, .timeline = kNewer}).value(), HasSubstr(kNewer));
  write(kNewer, 6, 300, 3);
  EXPECT_THAT(Choose(latest).value(), HasSubstr(kNewer));
}

}  // namespace
}  // namespace kvorum::recovery
