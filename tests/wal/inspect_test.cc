// Corruption of synced records must be refused, and a torn write must not be.

#include "wal/inspect.h"

#include "base/strings.h"
#include "proto/raft.pb.h"
#include "tests/wal/wal_fixture.h"
#include "wal/encoder.h"
#include "wal/sync_mark.h"

namespace kvorum::wal {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class InspectTest : public WalTest {
 protected:
  static constexpr uint64_t kSelf = kMetadata.node.value();

  static LogEntry AddVoter(uint64_t index, uint64_t id) {
    raftpb::ConfChange change;
    change.set_type(raftpb::ConfChangeAddNode);
    change.set_node_id(id);
    LogEntry entry = Entry(1, index, change.SerializeAsString());
    entry.type = EntryType::kConfChange;
    return entry;
  }

  // Writes the entries [first, last] as a leader does: each is synced before its commit index is
  // written. Leaves the file as a killed process does.
  void WriteCommitted(Wal& wal, uint64_t first, uint64_t last) {
    for (uint64_t i = first; i <= last; ++i) {
      ASSERT_OK(wal.Save({}, std::vector{Entry(2, i, std::string(60, 'v'))}));
      synced_bytes_ = wal.tail_bytes();
      ASSERT_OK(wal.Save(State(2, kSelf, i), {}));
    }
  }
  // Creates a WAL without sync marks, as etcd and older releases do.
  std::unique_ptr<Wal> CreateUnmarked(const std::vector<LogEntry>& voters) {
    auto wal = Create({.segment_bytes = 16 << 10, .sync_marks = false});
    EXPECT_OK(wal->Save(State(1, 0, voters.size()), voters));
    return wal;
  }

  void ZeroSector(const std::string& name, uint64_t offset) {
    std::string bytes = Bytes(name);
    const uint64_t end =
        std::min<uint64_t>(bytes.size(), (offset / kSectorBytes + 1) * kSectorBytes);
    std::fill(bytes.begin() + offset, bytes.begin() + end, '\0');
    SetBytes(name, bytes);
  }

  void ExpectCorrupt(const std::string& name, const std::string& cause) {
    const Status status = Inspect(env_, dir_).status();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(std::string(status.message()), AllOf(HasSubstr(PathOf(name)), HasSubstr(cause)));
  }
  void ExpectTornAt(uint64_t offset, uint64_t last_index) {
    const StatusOr<Inspection> log = Inspect(env_, dir_);
    ASSERT_OK(log.status());
    ASSERT_TRUE(log->torn_tail.has_value());
    EXPECT_EQ(log->torn_tail->offset, offset);
    EXPECT_EQ(log->last_index(), Index(last_index));
    EXPECT_THAT(OpenRepairing(env_, dir_, {}, Small()).value().replay.entries, SizeIs(last_index));
  }

  uint64_t synced_bytes_ = 0;
};

TEST_F(InspectTest, IntactWalIsReadWithoutAnyWrite) {
  WriteCommitted(*Create(), 1, 20);
  const int64_t writes = env_.Calls(FaultEnv::Op::kWrite);
  const StatusOr<Inspection> log = Inspect(env_, dir_);
  ASSERT_OK(log.status());
  EXPECT_EQ(log->last_index(), Index(20));
  EXPECT_EQ(log->torn_tail, std::nullopt);
  EXPECT_EQ(env_.Calls(FaultEnv::Op::kWrite), writes);
}

// Covers length words, types, padding and marks, which no checksum protects.
TEST_F(InspectTest, NoFlippedBitInSyncedRecordsChangesTheLogSilently) {
  WriteCommitted(*Create(Small(2048)), 1, 4);
  const Replay intact = Inspect(env_, dir_).value().replay;
  const std::string original = Bytes(kFirstSegment);
  int refused = 0;
  for (uint64_t bit = 0; bit < synced_bytes_ * 8; ++bit) {
    std::string bytes = original;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    SetBytes(kFirstSegment, bytes);
    const StatusOr<Inspection> log = Inspect(env_, dir_);
    if (log.ok()) {
      ASSERT_EQ(log->replay.entries, intact.entries) << "byte " << bit / 8;
      ASSERT_EQ(log->replay.hard_state, intact.hard_state) << "byte " << bit / 8;
    } else {
      ASSERT_THAT(std::string(log.status().message()), HasSubstr(PathOf(kFirstSegment)));
      ++refused;
    }
  }
  EXPECT_GT(refused, synced_bytes_ * 4);
}

TEST_F(InspectTest, ZeroedSyncedSectorIsRefusedByEveryWriter) {
  WriteCommitted(*Create(), 1, 30);
  const std::string original = Bytes(kFirstSegment);
  for (uint64_t offset = kSectorBytes; offset + kSectorBytes <= synced_bytes_;
       offset += kSectorBytes) {
    SetBytes(kFirstSegment, original);
    ZeroSector(kFirstSegment, offset);
    const std::string damaged = Bytes(kFirstSegment);
    ExpectCorrupt(kFirstSegment, " at offset ");
    EXPECT_TRUE(absl::IsDataLoss(OpenRepairing(env_, dir_, {}, Small()).status()));
    EXPECT_TRUE(absl::IsDataLoss(Repair(env_, dir_)));
    EXPECT_TRUE(Bytes(kFirstSegment) == damaged);
    EXPECT_THAT(FileNames(), SizeIs(1));
  }
}

TEST_F(InspectTest, MarkIsFoundAfterMegabytesOfZeros) {
  auto wal = Create(Small(4 << 20));
  const uint64_t begin = wal->tail_bytes();
  ASSERT_OK(wal->Save({}, std::vector{Entry(1, 1, std::string(3 << 20, 'v'))}));
  const uint64_t end = wal->tail_bytes();
  ASSERT_OK(wal->Close());
  SetBytes(kFirstSegment, Bytes(kFirstSegment).replace(begin, end - begin, end - begin, '\0'));
  ExpectCorrupt(kFirstSegment, StrCat("at offset ", begin,
                                      ": wal: unreadable record, although the "
                                      "sync mark at offset ",
                                      end));
}

TEST_F(InspectTest, FollowersBatchWithItsCommitIndexMayBeTorn) {
  auto wal = Create();
  WriteCommitted(*wal, 1, 3);
  ASSERT_OK(wal->Sync());
  const uint64_t synced = wal->tail_bytes();
  for (uint64_t i = 4; i < 100; ++i) ASSERT_OK(wal->Append(State(2, 7, i), Entries(2, i, i)));
  ASSERT_OK(wal->Write());
  wal.reset();
  ZeroSector(kFirstSegment, synced);
  ExpectTornAt(synced, 3);
}

TEST_F(InspectTest, ValuesCannotImitateAMark) {
  auto wal = Create();
  WriteCommitted(*wal, 1, 10);
  ASSERT_OK(wal->Sync());
  const uint64_t synced = wal->tail_bytes();
  // Each entry holds a copy of this very segment, at another of the eight alignments.
  const std::string copy = Bytes(kFirstSegment).substr(0, synced);
  for (uint64_t i = 0; i < 8; ++i) {
    ASSERT_OK(wal->Append({}, std::vector{Entry(2, 11 + i, std::string(600 + i, 'v') + copy)}));
  }
  ASSERT_OK(wal->Write());
  wal.reset();
  ZeroSector(kFirstSegment, synced);
  ExpectTornAt(synced, 10);
}

TEST_F(InspectTest, EachSegmentHasItsOwnKey) {
  WriteCommitted(*Create(Small(1000)), 1, 20);
  const std::vector<std::string> names = FileNames();
  ASSERT_GE(names.size(), 2u);
  ASSERT_TRUE(ParseSyncMark(Bytes(names[0])).has_value());
  EXPECT_NE(ParseSyncMark(Bytes(names[0])), ParseSyncMark(Bytes(names[1])));
}

TEST_F(InspectTest, MarksContinueAfterReopening) {
  ASSERT_OK(Create()->Close());
  WriteCommitted(*Open().value().wal, 1, 30);
  ZeroSector(kFirstSegment, 1024);
  ExpectCorrupt(kFirstSegment, "sync mark");
}

TEST_F(InspectTest, SegmentWithoutAKeyIsFollowedByOneWithAKey) {
  ASSERT_OK(CreateUnmarked({AddVoter(1, kSelf), AddVoter(2, 7)})->Close());
  {
    const auto opened = Open();
    ASSERT_OK(opened->wal->EnableSyncMarks());
    ASSERT_OK(opened->wal->EnableSyncMarks());
    WriteCommitted(*opened->wal, 3, 30);
  }
  ASSERT_THAT(FileNames(), SizeIs(2));
  ZeroSector(FileNames()[1], 1024);
  ExpectCorrupt(FileNames()[1], "sync mark");
}

TEST_F(InspectTest, FullDiskPostponesMarks) {
  ASSERT_OK(CreateUnmarked({AddVoter(1, kSelf)})->Close());
  const auto opened = Open();
  env_.SetDiskBytes(env_.UsedBytes());
  ASSERT_OK(opened->wal->EnableSyncMarks());
  WriteCommitted(*opened->wal, 2, 3);
  EXPECT_THAT(FileNames(), SizeIs(1));
}

TEST_F(InspectTest, WithoutMarksTheOnlyVotersCommitIndexIsProof) {
  WriteCommitted(*CreateUnmarked({AddVoter(1, kSelf)}), 2, 30);
  ZeroSector(kFirstSegment, 1024);
  ExpectCorrupt(kFirstSegment, "the only voter");
}

TEST_F(InspectTest, CommitIndexIsProofWhereAWriterWithoutMarksContinuedTheSegment) {
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 0, 1), std::vector{AddVoter(1, kSelf)}));
  WriteCommitted(*wal, 2, 3);
  ASSERT_OK(wal->Close());
  WriteCommitted(*Open({}, {.segment_bytes = 64 << 10, .sync_marks = false}).value().wal, 4, 40);
  ZeroSector(kFirstSegment, 2048);
  ExpectCorrupt(kFirstSegment, "the only voter");
}

TEST_F(InspectTest, WithMarksValuesCannotImitateTheOnlyVotersCommitIndex) {
  WriteCommitted(*CreateUnmarked({AddVoter(1, kSelf)}), 2, 30);
  const std::string records = Bytes(kFirstSegment).substr(0, synced_bytes_);
  ASSERT_OK(env_.RemoveAll(dir_));
  auto wal = Create();
  ASSERT_OK(wal->Save(State(1, 0, 1), std::vector{AddVoter(1, kSelf)}));
  WriteCommitted(*wal, 2, 3);
  ASSERT_OK(wal->Sync());
  const uint64_t synced = wal->tail_bytes();
  for (uint64_t i = 0; i < 8; ++i) {
    ASSERT_OK(wal->Append({}, std::vector{Entry(2, 4 + i, std::string(600 + i, 'v') + records)}));
  }
  ASSERT_OK(wal->Write());
  wal.reset();
  ZeroSector(kFirstSegment, synced);
  ExpectTornAt(synced, 3);
}

TEST_F(InspectTest, WithoutMarksTheCommitIndexOfOneOfSeveralVotersIsNoProof) {
  auto wal = CreateUnmarked({AddVoter(1, kSelf), AddVoter(2, 7), AddVoter(3, 8)});
  const uint64_t synced = wal->tail_bytes();
  for (uint64_t i = 4; i < 100; ++i) ASSERT_OK(wal->Append(State(2, kSelf, i), Entries(2, i, i)));
  ASSERT_OK(wal->Write());
  wal.reset();
  ZeroSector(kFirstSegment, synced);
  ExpectTornAt(synced, 3);
}

TEST_F(InspectTest, WithoutMarksAnEarlierCommitIndexIsNoProof) {
  auto wal = CreateUnmarked({AddVoter(1, kSelf)});
  WriteCommitted(*wal, 2, 3);
  ASSERT_OK(wal->Sync());
  const uint64_t synced = wal->tail_bytes();
  for (uint64_t i = 4; i < 100; ++i) ASSERT_OK(wal->Append(State(2, kSelf, 3), Entries(2, i, i)));
  ASSERT_OK(wal->Write());
  wal.reset();
  ZeroSector(kFirstSegment, synced);
  ExpectTornAt(synced, 3);
}

TEST_F(InspectTest, DamageToEarlierSegmentsNamesThem) {
  WriteCommitted(*Create(Small(1000)), 1, 40);
  const std::vector<std::string> names = FileNames();
  ASSERT_GE(names.size(), 4u);
  for (const std::string& name : {names[0], names[1]}) {
    const std::string original = Bytes(name);
    for (uint64_t size = 0; size < original.size() - kMaxSyncMarkFrameBytes; size += 4) {
      SetBytes(name, original.substr(0, size));
      ExpectCorrupt(name, " at offset ");
    }
    ASSERT_OK(env_.RemoveFile(PathOf(name)));
    ExpectCorrupt(name.substr(0, 17), "is missing");
    SetBytes(name, original);
  }
}

TEST_F(InspectTest, LastSegmentWithoutAHeaderIsRefused) {
  WriteCommitted(*Create(Small(1000)), 1, 20);
  const std::string last = FileNames().back();
  ZeroSector(last, 0);
  ExpectCorrupt(last, "no metadata record");
}

TEST_F(InspectTest, UnreadableDirectoryIsNotAMissingWal) {
  ASSERT_OK(Create()->Close());
  env_.FailFromNthCall(FaultEnv::Op::kInspect, 1, absl::InternalError("Permission denied"));
  EXPECT_TRUE(Exists(env_, dir_));
  EXPECT_THAT(std::string(Inspect(env_, dir_).status().message()), HasSubstr("Permission denied"));
}

}  // namespace
}  // namespace kvorum::wal
