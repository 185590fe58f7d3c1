#include "wal/retained_entries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "tests/wal/purge_segments.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal {
namespace {

class RetainedEntriesTest : public ::testing::Test {
 protected:
  void Append(uint64_t term, uint64_t first, uint64_t last) {
    ASSERT_OK(log_->Save(State(term, 1, last), Entries(term, first, last)));
  }
  void Snapshot(uint64_t index, uint64_t term) {
    ASSERT_OK(log_->SaveSnapshot(At(index, term)));
    ASSERT_OK(log_->Save(State(term, 1, index), {}));
  }
  // Returns the entries after `index` as "term/index" each, or the error's message.
  std::string After(uint64_t index, uint64_t term) {
    const auto found = FindRetainedEntries(files_, "/wal", *ValidSnapshotEntries(files_, "/wal"),
                                           Index(index), Term(term));
    if (!found.ok()) return std::string(found.status().message());
    std::string text;
    batches_ = 0;
    CHECK_OK(ReadRetainedEntries(files_, "/wal", *found, [&](std::span<const LogEntry> batch) {
      for (const std::string& name : Names({batch.begin(), batch.end()})) text += name + " ";
      ++batches_;
      return absl::OkStatus();
    }));
    return text;
  }

  FaultEnv files_;
  const std::unique_ptr<Wal> log_ = *Wal::Create(files_, "/wal", kMetadata, {.segment_bytes = 256});
  int batches_ = 0;
};

TEST_F(RetainedEntriesTest, SkipsOverwrittenEntriesAndEndsAtTheLastSnapshot) {
  Append(2, 1, 3);
  Snapshot(2, 2);
  Append(2, 4, 6);
  Append(3, 5, 8);
  Snapshot(7, 3);
  EXPECT_EQ(After(0, 0), "2/1 2/2 2/3 2/4 3/5 3/6 3/7 ");
  EXPECT_EQ(After(4, 2), "3/5 3/6 3/7 ");
  EXPECT_EQ(After(5, 2), "its segments have no entry 5 of term 2");
}

TEST_F(RetainedEntriesTest, CannotCrossASnapshotFromTheLeader) {
  Append(2, 1, 3);
  Snapshot(6, 2);
  Append(2, 7, 8);
  Snapshot(8, 2);
  EXPECT_THAT(After(2, 2), ::testing::HasSubstr("entry 6 as a snapshot from the leader"));
  EXPECT_EQ(After(6, 0), "2/7 2/8 ");
}

// The indexes have no gap, but the entries before the leader's snapshot were never committed.
TEST_F(RetainedEntriesTest, RejectsEntriesThatASnapshotHasReplaced) {
  Append(2, 1, 6);
  Snapshot(5, 3);
  Append(3, 6, 7);
  Snapshot(7, 3);
  EXPECT_THAT(After(2, 2), ::testing::HasSubstr("entry 5 as a snapshot from the leader"));
}

TEST_F(RetainedEntriesTest, CannotCrossARestore) {
  Append(1, 1, 1);
  Snapshot(1, 1);
  Append(2, 2, 3);
  Snapshot(3, 2);
  EXPECT_THAT(After(0, 0), ::testing::HasSubstr("was restored"));
  EXPECT_EQ(After(1, 1), "2/2 2/3 ");
}

TEST_F(RetainedEntriesTest, ReportsPurgedSegments) {
  for (uint64_t i = 1; i <= 30; ++i) Append(2, i, i);
  Snapshot(30, 2);
  ASSERT_OK(log_->ReleaseLockTo(Index(28)));
  ASSERT_OK(PurgeSegments(files_, "/wal", 1).status());
  EXPECT_THAT(After(1, 2), ::testing::HasSubstr("have been purged"));
  EXPECT_EQ(After(28, 2), "2/29 2/30 ");
}

TEST_F(RetainedEntriesTest, ReadsInBoundedBatches) {
  for (uint64_t i = 1; i <= 6; ++i) {
    const LogEntry entry = Entry(2, i, std::string(400'000, 'x'));
    ASSERT_OK(log_->Save(State(2, 1, i), {&entry, 1}));
  }
  Snapshot(6, 2);
  EXPECT_EQ(After(0, 0), "2/1 2/2 2/3 2/4 2/5 2/6 ");
  EXPECT_EQ(batches_, 3);
}

}  // namespace
}  // namespace kvorum::wal
