#include "wal/wal.h"

#include "tests/testing/manual_clock.h"
#include "tests/wal/purge_segments.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::SizeIs;

// --- create ---

TEST_F(WalTest, NewWalHasOnlyMetadata) {
  ASSERT_OK(Create()->Close());
  EXPECT_THAT(FileNames(), ElementsAre(kFirstSegment));
  const Replay replay = Read();
  EXPECT_EQ(replay.metadata, kMetadata);
  EXPECT_TRUE(replay.hard_state.empty());
  EXPECT_THAT(replay.entries, IsEmpty());
  EXPECT_TRUE(replay.snapshot_found);
}

TEST_F(WalTest, NewSegmentIsPreallocatedAndZero) {
  auto wal = Create(Small(4096));
  const std::string bytes = Bytes(kFirstSegment);
  EXPECT_EQ(bytes.size(), 4096u);
  EXPECT_EQ(bytes.find_first_not_of('\0', wal->tail_bytes()), std::string::npos);
}

TEST_F(WalTest, CreateRefusesAnExistingWal) {
  ASSERT_OK(Create()->Close());
  EXPECT_TRUE(absl::IsAlreadyExists(Wal::Create(env_, dir_, kMetadata).status()));
}

TEST_F(WalTest, CreateReplacesLeftoversOfAnInterruptedOne) {
  ASSERT_OK(env_.CreateDirs(dir_ + ".tmp"));
  ASSERT_OK(env_.WriteFile(dir_ + ".tmp/" + kFirstSegment, "half a log"));
  ASSERT_OK(env_.CreateDirs(dir_));
  ASSERT_OK(Create()->Close());
  EXPECT_FALSE(env_.Exists(dir_ + ".tmp"));
  EXPECT_EQ(Read().metadata, kMetadata);
}

TEST_F(WalTest, CreateKeepsTheContentsOfAnExistingDirectory) {
  ASSERT_OK(env_.CreateDirs(dir_ + "/lost+found"));
  SetBytes("notes.txt", "the operator's");
  SetBytes("0.tmp", "half a segment");
  env_.SyncEverything();
  const auto wal = Create();
  env_.Crash();
  EXPECT_THAT(FileNames(), ElementsAre(kFirstSegment, "lost+found", "notes.txt"));
  EXPECT_EQ(Read().metadata, kMetadata);
}

TEST_F(WalTest, CreateDoesNotEmptyAForeignDirectoryWithItsTemporaryName) {
  ASSERT_OK(env_.CreateDirs(dir_ + ".tmp"));
  ASSERT_OK(env_.WriteFile(dir_ + ".tmp/notes.txt", "the operator's"));
  EXPECT_FALSE(Wal::Create(env_, dir_, kMetadata).ok());
  EXPECT_TRUE(env_.Exists(dir_ + ".tmp/notes.txt"));
}

// Fails each write, truncation, preallocation and rename in turn, across a segment cut.
TEST_F(WalTest, OperationsThatHitAFullDiskAreRetried) {
  for (const FaultEnv::Op op : {FaultEnv::Op::kWrite, FaultEnv::Op::kRename}) {
    for (int nth = 1, waits = 1; waits > 0; ++nth) {
      ASSERT_OK(env_.RemoveAll(dir_));
      const auto wal = Create(Small(4096));
      waits = 0;
      wal->SetWaitForSpace([&](const Status&) { return ++waits == 1; });
      env_.Inject({.op = op,
                   .nth = nth,
                   .half_written = true,
                   .status = absl::ResourceExhaustedError("no space")});
      const std::vector<LogEntry> entries = {Entry(1, 1, std::string(5000, 'x'))};
      ASSERT_OK(wal->Save(State(1, 1, 1), entries));
      ASSERT_OK(wal->Save({}, Entries(1, 2, 2)));
      env_.Crash();
      EXPECT_THAT(Names(Read().entries), ElementsAre("1/1", "1/2")) << nth;
      EXPECT_TRUE(waits > 0 || nth > 1);
    }
  }
}

TEST_F(WalTest, TrailingSlashOfTheDirectoryDoesNoHarm) {
  dir_ += "/";
  ASSERT_OK(Create()->Close());
  EXPECT_EQ(Read().metadata, kMetadata);
  EXPECT_TRUE(env_.Exists(root_ + "/wal/" + kFirstSegment));
}

TEST_F(WalTest, ExistsChecksForADotWalSuffix) {
  EXPECT_FALSE(Exists(env_, dir_));
  ASSERT_OK(env_.CreateDirs(dir_));
  SetBytes("0.tmp", "");
  EXPECT_FALSE(Exists(env_, dir_));
  ASSERT_OK(env_.RemoveAll(dir_));
  ASSERT_OK(Create()->Close());
  EXPECT_TRUE(Exists(env_, dir_));
}

// --- append and read back ---

TEST_F(WalTest, EntriesAndStateRoundTrip) {
  auto wal = Create();
  std::vector<LogEntry> entries = Entries(1, 1, 3);
  entries[1].type = EntryType::kConfChange;
  entries[2].data = {};
  ASSERT_OK(wal->Save(State(1, 7, 2), entries));
  ASSERT_OK(wal->Close());
  const Replay replay = Read();
  EXPECT_EQ(replay.entries, entries);
  EXPECT_EQ(replay.hard_state, State(1, 7, 2));
}

TEST_F(WalTest, LargestNumbersSurvive) {
  constexpr uint64_t kMax = ~uint64_t{0};
  auto wal = Create();
  ASSERT_OK(wal->SaveSnapshot(At(kMax - 1, kMax)));
  ASSERT_OK(wal->Save(State(kMax, kMax, kMax), std::vector{Entry(kMax, kMax, "x")}));
  ASSERT_OK(wal->Close());
  const Replay replay = Read(At(kMax - 1, kMax));
  EXPECT_EQ(replay.hard_state, State(kMax, kMax, kMax));
  EXPECT_EQ(replay.entries, std::vector{Entry(kMax, kMax, "x")});
}

TEST_F(WalTest, PayloadsAroundTheCopyLimitRoundTrip) {
  auto wal = Create();
  std::vector<LogEntry> entries;
  for (uint64_t i = 1; i <= 40; ++i)
    entries.push_back(Entry(1, i, std::string(1003 + i, 'a' + i % 26)));
  entries.push_back(Entry(1, 41, std::string(300'000, 'z')));
  ASSERT_OK(wal->Save({}, entries));
  ASSERT_OK(wal->Close());
  EXPECT_EQ(Read().entries, entries);
}

TEST_F(WalTest, LaterEntriesReplaceUncommittedOnes) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 2), Entries(1, 1, 6)));
  ASSERT_OK(wal->Save(State(2, 2, 2), Entries(2, 4, 5)));
  EXPECT_EQ(wal->last_index(), Index(5));
  ASSERT_OK(wal->Save({}, Entries(3, 5, 5)));
  ASSERT_OK(wal->Close());
  EXPECT_THAT(Names(Read().entries), ElementsAre("1/1", "1/2", "1/3", "2/4", "3/5"));
}

// The entry after the snapshot was overwritten by entries that the snapshot covers. etcd v3.7
// revives it here.
TEST_F(WalTest, EntriesReplacedByOnesBelowTheSnapshotStayReplaced) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(3, 1, 0), Entries(3, 1, 5)));
  ASSERT_OK(wal->Save(State(4, 2, 4), Entries(4, 3, 4)));
  ASSERT_OK(wal->SaveSnapshot(At(4, 4)));
  ASSERT_OK(wal->Close());
  EXPECT_THAT(Read(At(4, 4)).entries, IsEmpty());
}

// etcd also keeps entries that a leader's snapshot has replaced.
TEST_F(WalTest, EntriesReplacedByASnapshotStayReplaced) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(5, 1, 2), Entries(5, 1, 4)));
  ASSERT_OK(wal->Save(State(7, 1, 2), Entries(7, 5, 6)));  // of a later term than the snapshot
  ASSERT_OK(wal->SaveSnapshot(At(4, 6)));
  ASSERT_OK(wal->Save(State(8, 0, 4), {}));
  ASSERT_OK(wal->Close());
  EXPECT_THAT(Read(At(4, 6)).entries, IsEmpty());
}

TEST_F(WalTest, KeepsEntriesAfterASnapshotOfTheSameLog) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(5, 1, 4), Entries(5, 1, 6)));
  ASSERT_OK(wal->SaveSnapshot(At(4, 5)));
  ASSERT_OK(wal->SaveSnapshot(At(4, 5)));
  ASSERT_OK(wal->Close());
  EXPECT_THAT(Names(Read(At(4, 5)).entries), ElementsAre("5/5", "5/6"));
}

TEST_F(WalTest, NothingToSaveWritesNothing) {
  auto wal = Create();
  const uint64_t before = wal->tail_bytes();
  ASSERT_OK(wal->Save({}, {}));
  EXPECT_EQ(wal->tail_bytes(), before);
  EXPECT_FALSE(wal->must_sync());
}

TEST_F(WalTest, AppendingAfterReopenContinues) {
  ASSERT_OK(Create()->Close());
  for (uint64_t i = 1; i <= 20; ++i) {
    auto opened = Open();
    ASSERT_OK(opened.status());
    ASSERT_THAT(opened->replay.entries, SizeIs(i - 1));
    EXPECT_EQ(opened->wal->last_index(), Index(i - 1));
    ASSERT_OK(opened->wal->Save(State(1, 1, i), Entries(1, i, i)));
  }
  EXPECT_EQ(Read().entries, Entries(1, 1, 20));
}

TEST_F(WalTest, KilledProcessLosesNothingWritten) {
  auto wal = Create();
  ASSERT_OK(wal->Append(State(1, 1, 0), Entries(1, 1, 2)));
  ASSERT_OK(wal->Write());
  wal.reset();  // no Sync, no Close
  EXPECT_EQ(Read().entries, Entries(1, 1, 2));
}

TEST_F(WalTest, GapInEntriesIsRefusedOnOpen) {
  // Append rejects gaps, so a snapshot record is used to create one.
  auto wal = Create();
  ASSERT_OK(wal->Save({}, Entries(1, 1, 2)));
  ASSERT_OK(wal->SaveSnapshot(At(9, 1)));
  ASSERT_OK(wal->Save({}, Entries(1, 10, 10)));
  ASSERT_OK(wal->Close());
  const Status status = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(status));
  EXPECT_FALSE(IsRepairable(status));
  EXPECT_EQ(status.message(),
            "wal: slice bounds out of range, snapshot[Index: 0, Term: 0], current entry[Index: 10, "
            "Term: 1], len(ents): 2");
  EXPECT_THAT(Names(Read(At(9, 1)).entries), ElementsAre("1/10"));
}

TEST_F(WalTest, AppendWithAGapIsABrokenInvariant) {
  auto wal = Create();
  EXPECT_DEATH(wal->Append({}, Entries(1, 2, 2)).IgnoreError(), "last_index_");
}

// --- what needs a sync ---

TEST_F(WalTest, CommitAloneNeedsNoSync) {
  auto wal = Create();
  ASSERT_OK(wal->Append(State(1, 1, 0), {}));
  EXPECT_TRUE(wal->must_sync());
  ASSERT_OK(wal->Sync());
  EXPECT_FALSE(wal->must_sync());
  ASSERT_OK(wal->Append(State(1, 1, 5), {}));
  EXPECT_FALSE(wal->must_sync());
  ASSERT_OK(wal->Append(State(1, 2, 5), {}));
  EXPECT_TRUE(wal->must_sync());
  ASSERT_OK(wal->Sync());
  ASSERT_OK(wal->Append({}, Entries(1, 1, 1)));
  EXPECT_TRUE(wal->must_sync());
}

TEST_F(WalTest, ManyAppendsShareOneWriteAndSync) {
  int syncs = 0, writes = 0;
  Options options = Small();
  options.on_fsync = [&](Duration) { ++syncs; };
  options.on_write = [&](Duration, uint64_t bytes) { writes += bytes > 0; };
  auto wal = Create(options);
  syncs = writes = 0;
  for (uint64_t i = 1; i <= 10; ++i) ASSERT_OK(wal->Append(State(1, 1, i), Entries(1, i, i)));
  EXPECT_EQ(syncs, 0);
  ASSERT_OK(wal->Sync());
  ASSERT_OK(wal->Sync());
  EXPECT_EQ(writes, 1);
  EXPECT_EQ(syncs, 1);
}

TEST_F(WalTest, SyncDurationIncludesEntryWritesButNotCommitIndexWrites) {
  static constexpr Duration kTick = std::chrono::milliseconds(1);
  // Every timed operation takes one tick.
  struct TickingClock : Clock {
    TimePoint Now() const override { return now += kTick; }
    WallTime WallNow() const override { return {}; }
    mutable TimePoint now;
  } clock;
  Duration sync{};
  Options options;
  options.clock = &clock;
  options.on_fsync = [&](Duration took) { sync = took; };
  auto wal = Create(options);
  ASSERT_OK(wal->Save(State(1, 1, 0), Entries(1, 1, 1)));
  ASSERT_OK(wal->Save(State(1, 1, 1), {}));
  const LogEntry of_three_writes = Entry(1, 2, std::string(2 * TailWriter::kBufferBytes, 'x'));
  ASSERT_OK(wal->Save({}, std::vector{of_three_writes}));
  EXPECT_EQ(sync, 4 * kTick);
}

// --- segments ---

TEST_F(WalTest, FullSegmentIsTruncatedAndTheNextOneContinues) {
  auto wal = Create(Small(1000));
  uint64_t index = 0;
  while (wal->locked_segments().size() < 4) {
    ++index;
    ASSERT_OK(wal->Save(State(1, 1, index), Entries(1, index, index)));
  }
  ASSERT_OK(wal->Close());
  const auto names = FileNames();
  ASSERT_THAT(names, SizeIs(4));
  EXPECT_EQ(names[0], kFirstSegment);
  EXPECT_EQ(names[3], (SegmentName{3, Index(index + 1)}.ToString()));
  for (size_t i = 0; i < 3; ++i) {
    const uint64_t size = Bytes(names[i]).size();
    EXPECT_GE(size, 1000u);
    EXPECT_LT(size, 1100u);
    EXPECT_EQ(size % 8, 0u);
  }
  EXPECT_EQ(Bytes(names[3]).size(), UpToBlock(1000));
  const Replay replay = Read();
  EXPECT_EQ(replay.entries, Entries(1, 1, index));
  EXPECT_EQ(replay.hard_state, State(1, 1, index));
}

TEST_F(WalTest, LongPreallocatedSegmentIsAlsoTruncated) {
  ASSERT_OK(Create(Small(8192))->Close());
  auto opened = Open({}, Small(1000));
  ASSERT_OK(opened.status());
  ASSERT_OK(opened->wal->Save({}, std::vector{Entry(1, 1, std::string(1000, 'x'))}));
  EXPECT_THAT(opened->wal->locked_segments(), SizeIs(2));
  EXPECT_LT(Bytes(kFirstSegment).size(), 1200u);
}

TEST_F(WalTest, WritesZerosAheadOnlyForSmallSyncs) {
  auto wal = Create(Small(4 << 20));
  const auto writes_ahead = [&](size_t payload) {
    const Index next = wal->last_index() + 1;
    EXPECT_OK(wal->Reserve(payload + 100));
    EXPECT_OK(wal->Save({}, std::vector{Entry(1, next.value(), std::string(payload, 'x'))}));
    const int64_t before = env_.Calls(FaultEnv::Op::kWrite);
    EXPECT_OK(wal->WriteZerosAhead());
    return env_.Calls(FaultEnv::Op::kWrite) > before;
  };
  EXPECT_TRUE(writes_ahead(100));
  EXPECT_FALSE(writes_ahead(100)) << "the zeros of the first time suffice";
  EXPECT_FALSE(writes_ahead(2 << 20)) << "a sync of much is not worth it";
  EXPECT_TRUE(writes_ahead(100));
  const std::string bytes = Bytes(kFirstSegment);
  EXPECT_EQ(bytes.find_first_not_of('\0', wal->tail_bytes()), std::string::npos);
  EXPECT_EQ(bytes.size(), size_t{4} << 20) << "not beyond what is reserved";
  ASSERT_OK(wal->Close());
  EXPECT_THAT(Read().entries, SizeIs(4));
}

TEST_F(WalTest, SkipsZeroFillWithoutSpace) {
  auto wal = Create();
  ASSERT_OK(wal->Reserve(100));
  env_.FailNthCall(FaultEnv::Op::kWrite, 1, absl::ResourceExhaustedError("no space"));
  EXPECT_OK(wal->WriteZerosAhead());
  env_.ClearFaults();
  EXPECT_OK(wal->Save({}, Entries(1, 1, 1)));
}

// The state that a process leaves when it is killed between a rename and the sync of the directory.
void RenameUnsynced(FaultEnv& env, const std::string& path) {
  ASSERT_OK(env.Rename(path, path + ".tmp"));
  env.SyncEverything();
  ASSERT_OK(env.Rename(path + ".tmp", path));
  env.KillProcess();
}

TEST_F(WalTest, SegmentWhoseNameWasNotSyncedIsMadeDurableByOpen) {
  auto wal = Create(Small(1000));
  ASSERT_OK(wal->Save({}, std::vector{Entry(1, 1, std::string(1000, 'x'))}));
  RenameUnsynced(env_, PathOf(wal->locked_segments().back()));
  auto opened = Open();
  ASSERT_OK(opened.status());
  ASSERT_THAT(opened->wal->locked_segments(), SizeIs(2));
  ASSERT_OK(opened->wal->Save({}, Entries(1, 2, 3)));
  env_.Crash();
  EXPECT_THAT(Names(Read().entries), ElementsAre("1/1", "1/2", "1/3"));
}

TEST_F(WalTest, WalWhoseNameWasNotSyncedIsMadeDurableByOpen) {
  auto wal = Create();
  RenameUnsynced(env_, dir_);
  auto opened = Open();
  ASSERT_OK(opened.status());
  ASSERT_OK(opened->wal->Save({}, Entries(1, 1, 1)));
  env_.Crash();
  EXPECT_EQ(Read().entries, Entries(1, 1, 1));
}

// A WAL that might not survive a crash must not be found by a later start.
TEST_F(WalTest, NewWalThatCannotBeMadeDurableIsRenamed) {
  env_.Inject({.op = FaultEnv::Op::kSyncDir, .nth = 2, .status = absl::InternalError("injected")});
  ManualClock clock;
  Options options = Small();
  options.clock = &clock;
  EXPECT_FALSE(Wal::Create(env_, dir_, kMetadata, options).ok());
  const auto names = env_.List(root_).value();
  ASSERT_THAT(names, SizeIs(1));
  EXPECT_THAT(names[0], MatchesRegex("wal\\.broken\\.[0-9]{8}\\.[0-9]{6}(\\.[0-9]{1,6})?"));
}

TEST_F(WalTest, StateReadAtOpenIsRepeatedInTheNextSegment) {
  {
    auto wal = Create(Small(1000));
    ASSERT_OK(wal->Save(State(3, 2, 1), Entries(3, 1, 1)));
    ASSERT_OK(wal->SaveSnapshot(At(1, 3)));
  }
  auto opened = Open({}, Small(1000));
  ASSERT_OK(opened.status());
  uint64_t index = 1;
  while (opened->wal->locked_segments().size() < 3) {
    ++index;
    ASSERT_OK(opened->wal->Save({}, Entries(3, index, index)));
  }
  ASSERT_OK(opened->wal->ReleaseLockTo(Index(index)));
  ASSERT_THAT(PurgeSegments(env_, dir_, 1).value(), SizeIs(1));
  opened->wal.reset();
  // The hard state now remains only in the header of the second segment.
  const auto names = FileNames();
  const WalSnapshot start = At(SegmentName::Parse(names[0])->first_index.value() - 1, 3);
  auto reopened = Open(start);
  ASSERT_FALSE(reopened.ok());  // the index before the oldest segment is out of reach
  reopened = Open(At(start.index.value() + 1, 3));
  ASSERT_OK(reopened.status());
  EXPECT_EQ(reopened->replay.hard_state, State(3, 2, 1));
}

TEST_F(WalTest, PreparedSegmentIsUsedByTheNextCutAndRemovedByClose) {
  auto wal = Create(Small(1000));
  ASSERT_OK(wal->PrepareNext());
  ASSERT_OK(wal->PrepareNext());
  EXPECT_THAT(FileNames(), ElementsAre("0.tmp", kFirstSegment));
  ASSERT_OK(wal->Save({}, std::vector{Entry(1, 1, std::string(1200, 'x'))}));
  EXPECT_THAT(FileNames(), ElementsAre(kFirstSegment, SegmentName{1, Index(2)}.ToString()));
  ASSERT_OK(wal->PrepareNext());
  EXPECT_THAT(FileNames(), SizeIs(3));
  ASSERT_OK(wal->Close());
  EXPECT_THAT(FileNames(), SizeIs(2));
}

TEST_F(WalTest, OpenAtASnapshotStartsWithTheSegmentThatMayHoldIt) {
  auto wal = Create(Small(1000));
  for (uint64_t i = 1; i <= 100; ++i) ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
  ASSERT_OK(wal->SaveSnapshot(At(60, 1)));
  const size_t segments = wal->locked_segments().size();
  ASSERT_OK(wal->Close());
  auto opened = Open(At(60, 1));
  ASSERT_OK(opened.status());
  EXPECT_TRUE(opened->replay.snapshot_found);
  EXPECT_EQ(opened->replay.entries, Entries(1, 61, 100));
  EXPECT_LT(opened->wal->locked_segments().size(), segments);
}

TEST_F(WalTest, OpenDoesNotInsistOnTheSnapshotRecordButReadLogDoes) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 5), Entries(1, 1, 9)));
  ASSERT_OK(wal->Close());
  auto opened = Open(At(5, 1));
  ASSERT_OK(opened.status());
  EXPECT_FALSE(opened->replay.snapshot_found);
  EXPECT_EQ(opened->replay.entries, Entries(1, 6, 9));
  EXPECT_EQ(ReadLog(env_, dir_, At(5, 1)).status().message(), "wal: snapshot not found");
  EXPECT_EQ(ReadLog(env_, dir_, {}).value().entries, Entries(1, 1, 9));
}

TEST_F(WalTest, SnapshotOfAnotherTermIsRefused) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 5), Entries(1, 1, 9)));
  ASSERT_OK(wal->SaveSnapshot(At(5, 1)));
  ASSERT_OK(wal->Close());
  EXPECT_EQ(Open(At(5, 2)).status(), absl::DataLossError("wal: snapshot mismatch"));
}

TEST_F(WalTest, SnapshotWithoutConfStateIsRefusedAndDoesNoHarm) {
  auto wal = Create();
  EXPECT_TRUE(absl::IsInvalidArgument(wal->SaveSnapshot({.index = Index(5), .term = Term(1)})));
  ASSERT_OK(wal->Save({}, Entries(1, 1, 1)));
}

TEST_F(WalTest, ReceivedSnapshotMovesTheLogForward) {
  auto wal = Create(Small(1000));
  ASSERT_OK(wal->Save(State(1, 1, 2), Entries(1, 1, 2)));
  ASSERT_OK(wal->SaveSnapshot(At(100, 4)));
  EXPECT_EQ(wal->last_index(), Index(100));
  ASSERT_OK(wal->Save(State(4, 0, 100), Entries(4, 101, 103)));
  ASSERT_OK(wal->Close());
  EXPECT_EQ(Read(At(100, 4)).entries, Entries(4, 101, 103));
}

// --- errors of the directory ---

TEST_F(WalTest, OpenWithoutAWalIsNotFound) {
  EXPECT_TRUE(absl::IsNotFound(Open().status()));
  ASSERT_OK(env_.CreateDirs(dir_));
  const Status status = Open().status();
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_EQ(
      status.message(),
      "openAtIndex failed: [openAtIndex] selectWALFiles failed: readWALNames failed: wal: file "
      "not found");
}

TEST_F(WalTest, ForeignNamesAreIgnored) {
  auto wal = Create();
  ASSERT_OK(wal->Save({}, Entries(1, 1, 1)));
  ASSERT_OK(wal->Close());
  for (const char* name :
       {"readme.txt", "0.tmp", "junk.wal", "0000000000000007.wal",
        "zzzzzzzzzzzzzzzz-0000000000000000.wal", "0000000000000001-0000000000000002.wal.broken"}) {
    SetBytes(name, "not a log");
  }
  EXPECT_EQ(Read().entries, Entries(1, 1, 1));
}

TEST_F(WalTest, MissingSegmentIsRefused) {
  auto wal = Create(Small(600));
  for (uint64_t i = 1; i <= 100; ++i) ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
  ASSERT_OK(wal->Close());
  const auto names = FileNames();
  ASSERT_GT(names.size(), 4u);
  ASSERT_OK(env_.RemoveFile(PathOf(names[2])));
  EXPECT_THAT(
      std::string(Open().status().message()),
      HasSubstr("wal: file sequence numbers (starting from 0) do not increase continuously"));
  ASSERT_OK(env_.RemoveFile(PathOf(names[0])));
  EXPECT_THAT(std::string(Open().status().message()),
              HasSubstr("wal: file not found which matches the snapshot index '0'"));
  const Index later = SegmentName::Parse(names[3])->first_index;
  EXPECT_OK(Open(At(later.value(), 1)).status());
}

TEST_F(WalTest, RejectsSegmentsOfDifferentWals) {
  auto wal = Create(Small(600));
  for (uint64_t i = 1; i <= 30; ++i) ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
  ASSERT_OK(wal->Close());
  const auto names = FileNames();
  const std::string own = Bytes(names[1]);
  ASSERT_OK(env_.RemoveAll(dir_));
  wal = Create(Small(600));
  for (uint64_t i = 1; i <= 30; ++i) ASSERT_OK(wal->Save(State(2, 2, i), Entries(2, i, i)));
  ASSERT_OK(wal->Close());
  SetBytes(names[1], own);
  EXPECT_EQ(Open().status(), absl::DataLossError("walpb: crc mismatch"));
}

// --- locks, release, purge ---

TEST_F(WalTest, SecondOpenerIsRefusedButMayRead) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 1), Entries(1, 1, 1)));
  const Status status = Open().status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("fileutil: file already locked"));
  EXPECT_EQ(ReadLog(env_, dir_, {}).value().entries, Entries(1, 1, 1));
  EXPECT_THAT(ValidSnapshotEntries(env_, dir_).value(), SizeIs(1));
  wal.reset();
  EXPECT_OK(Open().status());
}

TEST_F(WalTest, ReleaseKeepsTheSegmentThatMayHoldTheIndex) {
  auto wal = Create(Small(600));
  for (uint64_t i = 1; wal->locked_segments().size() < 5; ++i) {
    ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
  }
  const auto names = wal->locked_segments();
  const auto first_index = [&](size_t i) { return SegmentName::Parse(names[i])->first_index; };

  ASSERT_OK(wal->ReleaseLockTo(Index(0)));
  ASSERT_OK(wal->ReleaseLockTo(first_index(1)));
  EXPECT_THAT(wal->locked_segments(), SizeIs(5));
  // The index after a segment's first index is in that segment, so the older ones are released.
  ASSERT_OK(wal->ReleaseLockTo(first_index(1) + 1));
  EXPECT_EQ(wal->locked_segments().front(), names[1]);
  ASSERT_OK(wal->ReleaseLockTo(first_index(3)));
  EXPECT_EQ(wal->locked_segments().front(), names[2]);
  ASSERT_OK(wal->ReleaseLockTo(Index(1'000'000)));
  EXPECT_THAT(wal->locked_segments(), ElementsAre(names[4]));
}

TEST_F(WalTest, PurgeDeletesOnlyReleasedSegments) {
  auto wal = Create(Small(600));
  for (uint64_t i = 1; wal->locked_segments().size() < 8; ++i) {
    ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
  }
  const auto names = wal->locked_segments();
  EXPECT_THAT(PurgeSegments(env_, dir_, 5).value(), IsEmpty());
  const Index third = SegmentName::Parse(names[2])->first_index;
  ASSERT_OK(wal->SaveSnapshot(At(third.value(), 1)));
  ASSERT_OK(wal->ReleaseLockTo(third + 1));
  EXPECT_THAT(PurgeSegments(env_, dir_, 7).value(), ElementsAre(names[0]));
  EXPECT_THAT(PurgeSegments(env_, dir_, 5).value(), ElementsAre(names[1]));
  EXPECT_THAT(PurgeSegments(env_, dir_, 5).value(), IsEmpty());
  wal.reset();
  EXPECT_OK(Open(At(third.value(), 1)).status());
  EXPECT_FALSE(Open().ok());
}

// --- snapshot records ---

TEST_F(WalTest, ValidSnapshotsAreThoseNotAboveTheLastCommit) {
  auto wal = Create(Small(600));
  for (uint64_t i = 1; i <= 40; ++i) {
    ASSERT_OK(wal->Save(State(1, 1, i), Entries(1, i, i)));
    if (i % 10 == 0) {
      ASSERT_OK(wal->SaveSnapshot(At(i, 1)));
    }
  }
  ASSERT_OK(wal->SaveSnapshot(At(90, 2)));  // a leader's, whose hard state never arrived
  wal.reset();
  const auto snapshots = ValidSnapshotEntries(env_, dir_).value();
  ASSERT_THAT(snapshots, SizeIs(5));
  EXPECT_EQ(snapshots[0].index, Index(0));
  EXPECT_FALSE(snapshots[0].conf_state.has_value());
  EXPECT_EQ(snapshots[4].index, Index(40));
  EXPECT_EQ(snapshots[4].term, Term(1));
  EXPECT_EQ(snapshots[4].conf_state->voters(0), 1u);
}

// A member that is killed before it writes the hard state for a leader's snapshot catches up from
// the log instead, and later commits beyond the snapshot's index.
TEST_F(WalTest, SnapshotIsInvalidIfTheLogContinuedBelowIt) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 10), Entries(1, 1, 10)));
  ASSERT_OK(wal->SaveSnapshot(At(5, 1)));
  ASSERT_OK(wal->SaveSnapshot(At(20, 1)));
  ASSERT_OK(wal->Save(State(1, 1, 30), Entries(1, 11, 30)));
  wal.reset();
  const auto snapshots = ValidSnapshotEntries(env_, dir_).value();
  ASSERT_THAT(snapshots, SizeIs(2));
  EXPECT_EQ(snapshots[1].index, Index(5));
}

// An interrupted recovery from quorum loss leaves a record far ahead of the leader's next snapshot.
TEST_F(WalTest, SnapshotIsInvalidIfTheLogContinuedFromALowerOne) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 10), Entries(1, 1, 10)));
  ASSERT_OK(wal->SaveSnapshot(At(25, 9)));
  ASSERT_OK(wal->SaveSnapshot(At(20, 1)));
  ASSERT_OK(wal->Save(State(1, 1, 30), Entries(1, 21, 30)));
  wal.reset();
  EXPECT_EQ(FurthestSnapshot(ValidSnapshotEntries(env_, dir_).value()).index, Index(20));
}

TEST(FurthestSnapshotTest, ReturnsTheHighestIndexOrZero) {
  EXPECT_EQ(FurthestSnapshot({}).index, Index(0));
  const std::vector<WalSnapshot> records = {At(0, 0), At(40, 1), At(90, 2), At(60, 2)};
  EXPECT_EQ(FurthestSnapshot(records).index, Index(90));
  EXPECT_EQ(FurthestSnapshot(records).term, Term(2));
}

TEST_F(WalTest, ValidSnapshotsTolerateATornTail) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 1, 10), Entries(1, 1, 10)));
  ASSERT_OK(wal->SaveSnapshot(At(7, 1)));
  const uint64_t end = wal->tail_bytes();
  ASSERT_OK(wal->Save({}, Entries(1, 11, 11)));
  wal.reset();
  SetBytes(kFirstSegment, Bytes(kFirstSegment).substr(0, end + 12));
  EXPECT_TRUE(IsRepairable(Open().status()));
  EXPECT_THAT(ValidSnapshotEntries(env_, dir_).value(), SizeIs(2));
  EXPECT_EQ(ReadLog(env_, dir_, {}).value().entries, Entries(1, 1, 10));
}

}  // namespace
}  // namespace kvorum::wal
