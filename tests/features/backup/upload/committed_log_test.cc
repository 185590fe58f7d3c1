#include "features/backup/upload/committed_log.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class CommittedLogTest : public ::testing::Test {
 protected:
  void Append(uint64_t first, uint64_t last, uint64_t term) {
    for (uint64_t i = first; i <= last; ++i) disk_.Append(RequestEntry(Index(i), Term(term), i));
  }
  void StartAt(uint64_t index, uint64_t term) {
    history_.emplace(clock_, Index(index), Term(term));
    log_.emplace(LocalMember{.env = &disk_.env,
                             .wal = &disk_.progress,
                             .paths = disk_.paths,
                             .start = Index(index),
                             .start_term = Term(term)},
                 *history_);
  }
  // Returns one digit for the term of each entry that is read.
  std::string Terms(uint64_t first, uint64_t last) {
    const auto entries = log_->Read(Index(first), Index(last), 1 << 20);
    if (!entries.ok()) return entries.status().ToString();
    std::string terms;
    for (const LogEntry& entry : *entries) StrAppend(&terms, entry.term.value());
    return terms;
  }
  uint64_t FirstAvailable() { return log_->FirstAvailable(Index(1))->value_or(Index(0)).value(); }

  ManualClock clock_;
  TestWal disk_;
  std::optional<ApplyHistory> history_;
  std::optional<CommittedLog> log_;
};

TEST_F(CommittedLogTest, SkipsEntriesThatWereOverwrittenInALaterSegment) {
  Append(1, 40, 1);
  Append(4, 30, 2);
  Append(6, 9, 3);
  StartAt(8, 3);
  EXPECT_EQ(Terms(1, 8), "11122333");
  EXPECT_EQ(Terms(5, 7), "233");
}

TEST_F(CommittedLogTest, AnEarlierTermMayOverwriteALaterOne) {
  Append(1, 2, 1);
  Append(3, 5, 2);
  Append(3, 4, 1);
  Append(5, 5, 3);
  StartAt(5, 3);
  EXPECT_EQ(Terms(1, 5), "11113");
}

TEST_F(CommittedLogTest, SkipsEntriesThatAreOverwrittenAfterARead) {
  Append(1, 6, 1);
  StartAt(3, 1);
  EXPECT_EQ(Terms(1, 3), "111");
  Append(5, 6, 2);
  history_->OnTermChanged(Index(5), Term(2));
  history_->OnApplied(Index(6), Revision(1));
  EXPECT_EQ(Terms(4, 6), "122");
  EXPECT_EQ(Terms(1, 6), "111122");
}

TEST_F(CommittedLogTest, ALocalSnapshotKeepsTheEntriesBeforeIt) {
  Append(1, 5, 1);
  disk_.RecordSnapshot(Index(4), Term(1));
  Append(6, 7, 2);
  StartAt(7, 2);
  EXPECT_EQ(Terms(1, 7), "1111122");
}

TEST_F(CommittedLogTest, EntriesBeforeAReceivedSnapshotMayBeUncommitted) {
  Append(1, 5, 1);
  disk_.RecordSnapshot(Index(4), Term(2));
  StartAt(4, 2);
  EXPECT_EQ(Terms(3, 4), "");
  EXPECT_EQ(FirstAvailable(), 0u);
  Append(5, 7, 2);
  StartAt(7, 2);
  EXPECT_EQ(Terms(3, 7), "");
  EXPECT_EQ(FirstAvailable(), 5u);
  EXPECT_EQ(Terms(5, 7), "222");
}

TEST_F(CommittedLogTest, PurgedEntriesAreMissing) {
  Append(1, 60, 1);
  StartAt(60, 1);
  EXPECT_EQ(FirstAvailable(), 1u);
  disk_.Purge();
  const uint64_t first = FirstAvailable();
  ASSERT_GT(first, 1u);
  EXPECT_EQ(Terms(first - 1, 60), "");
  EXPECT_EQ(Terms(first, 60), std::string(61 - first, '1'));
}

TEST_F(CommittedLogTest, DamageThatLooksLikeATornWriteIsNoLastingError) {
  Append(1, 10, 1);
  const std::string path = JoinPath(disk_.paths.wal, wal::SegmentName().ToString());
  ASSERT_OK_AND_ASSIGN(const auto file, disk_.env.Open(path, OpenMode::kReadWrite));
  ASSERT_OK(file->WriteAt(1024, std::string(512, '\0')));
  StartAt(10, 1);
  EXPECT_EQ(Terms(9, 10), "");
  StartAt(0, 1);
  history_->OnApplied(Index(10), Revision(1));
  EXPECT_EQ(Terms(9, 10), "");
}

TEST_F(CommittedLogTest, AnAppliedEntryThatIsNotSyncedYetIsNoGap) {
  Append(1, 2, 1);
  StartAt(2, 1);
  history_->OnApplied(Index(3), Revision(3));
  disk_.progress.SetSynced(Index(2));
  disk_.progress.SetHalted(true);  // Otherwise the read would block.
  EXPECT_TRUE(absl::IsUnavailable(log_->Read(Index(3), Index(3), 1).status()));
  Append(3, 3, 1);
  disk_.progress.SetSynced(Index(3));
  EXPECT_EQ(Terms(1, 3), "111");
}

TEST_F(CommittedLogTest, AnIoErrorIsNoGap) {
  Append(1, 3, 1);
  StartAt(3, 1);
  disk_.env.FailNthCall(FaultEnv::Op::kRead, 1, absl::InternalError("EIO"));
  EXPECT_CODE(kInternal, log_->Read(Index(1), Index(3), 1 << 20));
  EXPECT_EQ(Terms(1, 3), "111");
}

}  // namespace
}  // namespace kvorum::backup
