#include "cmd/kvorum/survivor_backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "features/backup/format/names.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum {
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
  void AddBase(uint64_t index, int64_t revision) {
    Add(backup::BaseName{.index = Index(index), .revision = Revision(revision)}.Path(kFirst));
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
    return ListOwnTimeline(
        store_, recorded,
        {.members = {MemberId(1), MemberId(2)}, .applied = Index(10), .revision = Revision(10)});
  }
  uint64_t End() { return List().value().end.value_or(server::BackupListing::End()).index.value(); }

  const std::shared_ptr<backup::MemoryBucket> bucket_ = std::make_shared<backup::MemoryBucket>();
  backup::MemoryObjectStore store_{bucket_, [](auto, const std::string&) { return Status(); }};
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

TEST_F(SurvivorBackupTest, ComparesOnlyTheTimelineOfItsCluster) {
  AddSegment(5, 50, 7, kSecond, /*member=*/9);
  EXPECT_TRUE(absl::IsNotFound(List("").status()));
  AddSegment(5, 12);
  EXPECT_EQ(List("").value().timeline, kFirst);
  EXPECT_THAT(List().value().description, testing::HasSubstr("NOT COMPARED"));
  AddSegment(51, 52, 7, kSecond);
  EXPECT_EQ(List().value().timeline, kFirst);
  EXPECT_EQ(List("").value().timeline, kSecond);
  // A timeline that has vanished may have a successor, but no earlier one replaces it.
  EXPECT_EQ(List("20260101T120000Z-00000000").value().timeline, kSecond);
  EXPECT_TRUE(absl::IsNotFound(List("20260103T000000Z-00000000").status()));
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
}  // namespace kvorum
