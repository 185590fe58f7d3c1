#include "features/recovery/survivor_backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "features/backup/format/layout.h"
#include "features/backup/format/names.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::recovery {
namespace {

// The survivor has applied entry 10, and each entry has created the revision of its index.
class SurvivorBackupTest : public testing::Test {
 protected:
  static constexpr char kFirst[] = "20260101T000000Z-0000000a";
  static constexpr char kSecond[] = "20260102T000000Z-00000001";

  void Add(const std::string& path) {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects[path] = "";
  }
  void AddBase(uint64_t index, int64_t revision, const char* timeline = kFirst) {
    Add(backup::BaseName{.index = Index(index), .revision = Revision(revision)}.Path(timeline));
  }
  void AddSegment(uint64_t first, uint64_t last, uint64_t request = 7,
                  const char* timeline = kFirst, uint64_t member = 2) {
    Add(backup::SegmentName{.first = Index(first),
                            .last = Index(last),
                            .request = request,
                            .upload = {.member = MemberId(member)}}
            .Path(timeline));
  }
  StatusOr<server::BackupListing> List(const std::string& recorded = kFirst) {
    return ListOwnTimelines(store_, recorded,
                            {.skipped = skipped_,
                             .members = {MemberId(1), MemberId(2)},
                             .applied = Index(10),
                             .revision = Revision(10),
                             .requests = {{Index(9), 90}}});
  }
  std::vector<uint64_t> Ends(const std::string& recorded = kFirst) {
    const server::BackupListing listing = List(recorded).value();
    std::vector<uint64_t> indexes;
    indexes.reserve(listing.ends.size());
    for (const auto& end : listing.ends) indexes.push_back(end.index.value());
    return indexes;
  }
  uint64_t End() { return Ends().empty() ? 0 : Ends().front(); }

  std::optional<std::set<std::string>> skipped_;
  std::string unreadable_ = "no timeline";
  const std::shared_ptr<backup::MemoryBucket> bucket_ = std::make_shared<backup::MemoryBucket>();
  backup::MemoryObjectStore store_{bucket_, [this](auto, const std::string& name) {
                                     return name.find(unreadable_) == std::string::npos
                                                ? Status()
                                                : absl::InternalError("Permission denied");
                                   }};
};

TEST_F(SurvivorBackupTest, TheEndIsTheLastRestorableRequest) {
  AddSegment(5, 12);
  EXPECT_EQ(End(), 0);  // There is no base snapshot.
  AddBase(4, 4);
  EXPECT_EQ(End(), 12);
  AddSegment(13, 13, /*request=*/0);
  EXPECT_EQ(End(), 12);
  AddSegment(20, 25);
  EXPECT_EQ(End(), 12);  // Entries are missing.
  AddBase(19, 19);
  EXPECT_EQ(End(), 25);
  AddBase(30, 30);
  EXPECT_EQ(End(), 30);
}

TEST_F(SurvivorBackupTest, ABaseSnapshotAfterAnElectionIsNotNewer) {
  AddSegment(5, 10);
  AddBase(11, 10);
  EXPECT_EQ(End(), 10);
}

TEST_F(SurvivorBackupTest, IgnoresTheTimelineOfAnotherCluster) {
  AddBase(4, 4, kSecond);
  AddSegment(5, 50, 7, kSecond, /*member=*/9);
  EXPECT_TRUE(absl::IsNotFound(List("").status()));
  AddSegment(5, 12);
  EXPECT_EQ(List("").value().timeline, kFirst);
  EXPECT_EQ(List().value().timeline, kFirst);
  EXPECT_EQ(List().value().uploads.size(), 1);
  EXPECT_FALSE(List().value().is_inferred);
  EXPECT_THAT(List().value().description, testing::HasSubstr("NOT COMPARED"));
}

TEST_F(SurvivorBackupTest, IgnoresAClusterWithTheSameMemberIdsButOtherRequests) {
  AddBase(4, 4, kSecond);
  AddSegment(5, 9, /*request=*/91, kSecond);
  AddSegment(10, 50, 7, kSecond);
  EXPECT_TRUE(absl::IsNotFound(List("").status()));
  AddSegment(5, 9, /*request=*/90);
  EXPECT_EQ(List("").value().timeline, kFirst);
  EXPECT_EQ(List().value().timeline, kFirst);
}

TEST_F(SurvivorBackupTest, AnOlderTimelineReplacesOneThatHasVanished) {
  AddBase(4, 4);
  AddSegment(5, 50);
  const server::BackupListing listing = List(kSecond).value();
  EXPECT_EQ(listing.ends.at(0).index, Index(50));
  EXPECT_TRUE(listing.is_inferred);
}

TEST_F(SurvivorBackupTest, FollowsAForkByMembersThatItDoesNotKnow) {
  AddBase(4, 4);
  AddSegment(5, 19);
  AddBase(12, 12, kSecond);
  AddSegment(13, 50, 7, kSecond, /*member=*/9);
  EXPECT_EQ(End(), 19);
  Add(backup::NoticeName{.kind = backup::NoticeName::Kind::kForked, .other = kFirst}.Path(kSecond));
  EXPECT_EQ(End(), 50);
}

TEST_F(SurvivorBackupTest, FollowsAnotherSurvivorThatHasRecovered) {
  AddBase(4, 4);
  AddSegment(5, 12);
  AddSegment(1000, 1000, /*request=*/0, kSecond);
  // Its uploads count at once, but its timeline is not restorable yet.
  EXPECT_EQ(List().value().uploads.size(), 3);
  EXPECT_EQ(End(), 12);
  AddBase(1000, 10, kSecond);
  EXPECT_EQ(End(), 1000);
}

TEST_F(SurvivorBackupTest, ARecoveredCopyDoesNotHideTheRecordedTimeline) {
  AddBase(30, 30);
  AddBase(1000, 2, kSecond);
  AddSegment(1001, 1001, /*request=*/0, kSecond);
  EXPECT_THAT(Ends(), testing::ElementsAre(30, 1000));
  const server::BackupListing first = List().value();
  EXPECT_EQ(first.timeline, kFirst);
  EXPECT_THAT(first.description, testing::HasSubstr(kSecond));
  skipped_ = first.unread;
  AddSegment(31, 32);
  EXPECT_EQ(List().value().uploads.size(), first.uploads.size() + 1);
}

TEST_F(SurvivorBackupTest, AdvisesTheTimelineThatWasWrittenLast) {
  const auto add = [this](uint64_t index, int64_t revision, int hour, const char* timeline) {
    Add(backup::BaseName{.index = Index(index),
                         .revision = Revision(revision),
                         .time = backup::Timestamp(std::chrono::hours(hour)),
                         .upload = {.member = MemberId(2)}}
            .Path(timeline));
  };
  add(1000, 1'000'000, 1, kSecond);
  add(30, 30, 2, kFirst);
  EXPECT_EQ(List().value().timeline, kFirst);
  add(1001, 1'000'001, 3, kSecond);
  EXPECT_EQ(List().value().timeline, kSecond);
}

TEST_F(SurvivorBackupTest, AFolderMarkerIsNoTimeline) {
  AddBase(4, 4);
  Add(std::string(backup::kLayoutDirectory) + "/" + kSecond + "/.keep");
  EXPECT_THAT(List().value().description, testing::Not(testing::HasSubstr("NOT COMPARED")));
}

TEST_F(SurvivorBackupTest, AnEmptyClusterDoesNotHideATimelineThatWasNotRecorded) {
  AddBase(4, 4);
  AddSegment(5, 50);
  AddBase(3, 1, kSecond);
  AddSegment(4, 6, 7, kSecond);
  EXPECT_EQ(Ends("").at(0), 50);
  EXPECT_EQ(List("").value().timeline, kFirst);
}

TEST_F(SurvivorBackupTest, AnUnreadableTimelineDoesNotHideTheOthers) {
  AddBase(30, 30);
  AddBase(40, 40, kSecond);
  AddSegment(41, 50, 7, kSecond);
  unreadable_ = kSecond;
  const server::BackupListing first = List().value();
  EXPECT_THAT(Ends(), testing::ElementsAre(30));
  EXPECT_THAT(first.description, testing::HasSubstr(std::string("NOT COMPARED: ") + kSecond));

  // A later listing must neither reveal old uploads, nor lose an end that the first has seen.
  skipped_ = first.unread;
  unreadable_ = "no timeline";
  EXPECT_EQ(List().value().uploads, first.uploads);
  skipped_.emplace();
  unreadable_ = kSecond;
  EXPECT_FALSE(List().ok());
}

TEST_F(SurvivorBackupTest, OnlyEntriesAndBaseSnapshotsAreUploads) {
  AddBase(4, 4);
  AddSegment(5, 10);
  Add(backup::CheckpointName{}.Path(kFirst));
  Add(backup::TimeDoubtName{}.Path(kFirst));
  Add(backup::NoticeName{.other = kSecond}.Path(kFirst));
  EXPECT_EQ(List().value().uploads.size(), 2);
}

}  // namespace
}  // namespace kvorum::recovery
