#include "server/stages/wal_stage.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <thread>
#include <vector>

#include "tests/server/torn_wal.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

constexpr char kWalDir[] = "/data/wal";
constexpr char kSnapDir[] = "/data/snap";
constexpr Term kWrittenTerm(2);

class WalStageTest : public testing::Test {
 protected:
  explicit WalStageTest(const Clock* clock = nullptr) {
    EXPECT_OK(env_.CreateDirs("/data"));
    EXPECT_OK(env_.CreateDirs(kSnapDir));
    auto wal = wal::Wal::Create(env_, kWalDir, {.node = MemberId(1), .cluster = ClusterId(2)});
    EXPECT_OK(wal.status());
    stage_ = std::make_unique<WalStage>(
        *std::move(wal), wal::snap::Snapshotter(env_, kSnapDir), HardState(),
        clock != nullptr ? *clock : clock_, &progress_,
        WalStage::Output{.on_durable = [this](const WalStage::Durable&) { ++writes_; },
                         .has_directory_access = [this] { return has_access_; }});
  }
  ~WalStageTest() override {
    if (!closed_) stage_->Close();
  }

  void Receive(uint64_t index) {
    auto snapshot = std::make_shared<raft::Snapshot>();
    snapshot->metadata = {.index = Index(index), .term = kWrittenTerm, .conf_state = Voters()};
    WalStage::Append append{.snapshot = std::move(snapshot),
                            .hard_state = HardState{.term = kWrittenTerm, .commit = Index(index)}};
    append.acks.emplace_back();
    stage_->Push(std::move(append));
    while (stage_->Step(Wait::kNo)) {
    }
  }
  void SaveOwn(uint64_t index) {
    WalStage::LocalSnapshot own{.on_saved = [this, index] { saved_.push_back(index); }};
    own.snapshot.mutable_metadata()->set_index(index);
    own.snapshot.mutable_metadata()->set_term(kWrittenTerm.value());
    *own.snapshot.mutable_metadata()->mutable_conf_state() = Voters();
    stage_->Push(std::move(own));
    while (stage_->Step(Wait::kNo)) {
    }
  }
  static raftpb::ConfState Voters() {
    raftpb::ConfState voters;
    voters.add_voters(1);
    return voters;
  }
  std::vector<uint64_t> Records() {
    const auto records = wal::ValidSnapshotEntries(env_, kWalDir);
    EXPECT_OK(records.status());
    std::vector<uint64_t> indexes;
    for (const wal::WalSnapshot& record : *records) indexes.push_back(record.index.value());
    return indexes;
  }

  void Push(const std::string& data) {
    WalStage::Append append;
    append.entries.push_back(
        {.term = kWrittenTerm, .index = Index(++last_), .data = SharedBytes(data)});
    append.acks.emplace_back();
    stage_->Push(std::move(append));
  }
  void Write(const std::string& data = "") {
    Push(data);
    while (stage_->Step(Wait::kNo)) {
    }
  }

  FaultEnv env_;
  ManualClock clock_;
  WalProgress progress_;
  uint64_t last_ = 0;
  std::atomic<int> writes_ = 0;
  std::vector<uint64_t> saved_;
  bool closed_ = false;
  bool has_access_ = true;
  std::unique_ptr<WalStage> stage_;
};

TEST_F(WalStageTest, ProgressFollowsTheEndOfTheSyncedLog) {
  for (int i = 0; i < 3; ++i) Write();
  Push("queued");
  EXPECT_EQ(progress_.synced(), Index(3));
  last_ = 1;
  Write("replaces the tail");
  EXPECT_EQ(progress_.synced(), Index(2));
  Receive(20);
  EXPECT_EQ(progress_.synced(), Index(20));
}

TEST_F(WalStageTest, SnapshotsOfBothKindsAreRecorded) {
  SaveOwn(10);
  Receive(20);
  SaveOwn(30);
  EXPECT_EQ(Records(), (std::vector<uint64_t>{0, 10, 20, 30}));
  EXPECT_EQ(saved_, (std::vector<uint64_t>{10, 30}));
  EXPECT_EQ(writes_, 1);
}

TEST_F(WalStageTest, LocalSnapshotNeverFollowsANewerLeaderSnapshot) {
  Receive(20);
  SaveOwn(10);  // Its flush finished late.
  SaveOwn(20);
  EXPECT_EQ(Records(), (std::vector<uint64_t>{0, 20}));
  EXPECT_EQ(saved_, std::vector<uint64_t>{20}) << "the leader's will do";
}

TEST_F(WalStageTest, KeepsWritingTheCurrentSegmentWithoutSpaceForTheNext) {
  env_.Inject({.op = FaultEnv::Op::kWrite,
               .and_all_after = true,
               .path_part = "/0.tmp",
               .status = absl::ResourceExhaustedError("no space left on device")});
  Write();
  Write();
  EXPECT_EQ(writes_, 2);
  env_.ClearFaults();
  clock_.Advance(WalStage::kPrepareInterval);
  Write();
  EXPECT_TRUE(env_.Exists(std::string(kWalDir) + "/0.tmp"));
}

TEST_F(WalStageTest, LocalSnapshotOvertakesAWriteThatWaitsForSpace) {
  env_.Inject({.op = FaultEnv::Op::kWrite,
               .and_all_after = true,
               .path_part = "/0.tmp",
               .status = absl::ResourceExhaustedError("no space left on device")});
  Write();
  Write();
  Push(std::string(wal::kSegmentBytes, 'x'));
  stage_->Push(WalStage::Append{.hard_state = HardState{.term = kWrittenTerm, .commit = Index(1)}});
  SaveOwn(2);
  EXPECT_TRUE(stage_->waits_for_space());
  EXPECT_EQ(saved_, std::vector<uint64_t>{2});

  env_.ClearFaults();
  clock_.Advance(WalStage::kFreeSpaceRetryInterval);
  Write();
  EXPECT_FALSE(stage_->waits_for_space());
  EXPECT_EQ(Records(), (std::vector<uint64_t>{0, 2}));
}

// If the next segment cannot be allocated, nothing is written or acknowledged beyond the last one.
TEST_F(WalStageTest, WaitsForSpaceAndLosesNothing) {
  env_.Inject({.op = FaultEnv::Op::kWrite,
               .and_all_after = true,
               .path_part = "/0.tmp",
               .status = absl::ResourceExhaustedError("no space left on device")});
  const std::string megabyte(1'000'000, 'x');
  for (int i = 0; i < 70; ++i) Write(megabyte);
  EXPECT_GT(writes_, 60);
  EXPECT_LT(writes_, 64);
  EXPECT_TRUE(stage_->congested());
  const int written = writes_;

  env_.ClearFaults();
  clock_.Advance(WalStage::kFreeSpaceRetryInterval);
  while (stage_->Step(Wait::kNo)) {
  }
  EXPECT_GT(writes_, written);
  EXPECT_FALSE(stage_->congested());
  stage_->Close();
  closed_ = true;
  const auto log = wal::ReadLog(env_, kWalDir, {});
  ASSERT_OK(log);
  EXPECT_EQ(log->entries.size(), 70u);
}

class WalStageTornWriteTest : public WalStageTest {
 protected:
  // Adds an entry to `append_`.
  void Add(EntryType type, Term term = kWrittenTerm, const std::string& data = "data") {
    append_.entries.push_back(
        {.type = type, .term = term, .index = Index(++last_), .data = SharedBytes(data)});
  }
  // Writes `append_` with one more entry, and tears the write at that entry.
  StatusOr<wal::Inspection> WriteTorn(uint64_t commit) {
    Add(EntryType::kNormal, kWrittenTerm, ValueToTear());
    append_.hard_state = HardState{.term = kWrittenTerm, .commit = Index(commit)};
    stage_->Push(std::move(append_));
    stage_->Step(Wait::kNo);
    TearWal(env_, kWalDir);
    return wal::Inspect(env_, kWalDir);
  }

  WalStage::Append append_;
};

TEST_F(WalStageTornWriteTest, MembershipChangeSurvivesOnlyWithTheCommitOfThePreviousOne) {
  Add(EntryType::kConfChange);
  Add(EntryType::kConfChange);
  const auto log = WriteTorn(/*commit=*/3);
  ASSERT_OK(log);
  EXPECT_EQ(log->last_index(), Index(2));
  EXPECT_EQ(log->replay.hard_state.commit, Index(1));
}

TEST_F(WalStageTornWriteTest, UncommittedEntriesBeforeAMembershipChangeStayUncommitted) {
  Add(EntryType::kConfChange);
  Add(EntryType::kNormal);
  Add(EntryType::kConfChange);
  const auto log = WriteTorn(/*commit=*/1);
  ASSERT_OK(log);
  EXPECT_EQ(log->replay.hard_state.commit, Index(1));
}

// With only the first of them committed, one member would be the only voter.
TEST_F(WalStageTornWriteTest, InitialMembersAreCommittedTogether) {
  for (int i = 0; i < 3; ++i) Add(EntryType::kConfChange, Term(1));
  const auto log = WriteTorn(/*commit=*/4);
  ASSERT_OK(log);
  EXPECT_EQ(log->replay.hard_state.commit, Index(0));
}

TEST_F(WalStageTornWriteTest, EntriesSurviveOnlyWithTheSnapshotBeforeThem) {
  last_ = 20;
  append_.snapshot = std::make_shared<raft::Snapshot>(raft::Snapshot{
      .metadata = {.index = Index(last_), .term = kWrittenTerm, .conf_state = Voters()}});
  Add(EntryType::kNormal);
  const auto log = WriteTorn(/*commit=*/22);
  ASSERT_OK(log);
  EXPECT_EQ(log->start.index, Index(20));
  EXPECT_EQ(log->last_index(), Index(21));
}

class WalStageThreadTest : public WalStageTest {
 protected:
  WalStageThreadTest() : WalStageTest(&SystemClock()) {}
};

// On a copy-on-write file system, writes into the preallocated segment can fail.
FaultEnv::Fault SegmentWriteFindsNoSpace(bool and_all_after) {
  return {.op = FaultEnv::Op::kWrite,
          .and_all_after = and_all_after,
          .path_part = "0000000000000000.wal",
          .status = absl::ResourceExhaustedError("no space left on device")};
}

TEST_F(WalStageTest, WriteWithoutSpaceReclaimsTheNextSegment) {
  Write();
  ASSERT_EQ(stage_->spare_bytes(), wal::kSegmentBytes);
  env_.Inject(SegmentWriteFindsNoSpace(/*and_all_after=*/false));
  Write();
  EXPECT_EQ(writes_, 2);
  EXPECT_EQ(stage_->spare_bytes(), 0u);
  EXPECT_FALSE(stage_->congested());
}

TEST_F(WalStageThreadTest, AWriteThatFindsNoSpaceWaitsForIt) {
  env_.Inject(SegmentWriteFindsNoSpace(/*and_all_after=*/true));
  const StageThread thread(*stage_, "wal");
  Push("value");
  while (!stage_->congested()) std::this_thread::yield();
  EXPECT_EQ(writes_, 0);
  env_.ClearFaults();
  while (writes_ == 0 || stage_->congested()) std::this_thread::yield();
  EXPECT_EQ(wal::ReadLog(env_, kWalDir, {})->entries.size(), 1u);
}

TEST_F(WalStageThreadTest, ShutdownAbandonsABlockedWriteWithoutAcknowledgingIt) {
  env_.Inject(SegmentWriteFindsNoSpace(/*and_all_after=*/true));
  StageThread thread(*stage_, "wal");
  Push("blocked");
  while (!stage_->congested()) std::this_thread::yield();
  Push("queued");
  stage_->StopWaitingForSpace();
  thread.Stop();
  EXPECT_EQ(writes_, 0);
}

TEST_F(WalStageTest, KeepsTheNextSegmentWithoutAccessToItsDirectory) {
  Write();
  has_access_ = false;
  stage_->YieldSpareBytes();
  Write();
  EXPECT_EQ(stage_->spare_bytes(), wal::kSegmentBytes);
  has_access_ = true;
  stage_->YieldSpareBytes();
  Write();
  EXPECT_EQ(stage_->spare_bytes(), 0u);
}

TEST_F(WalStageTest, LendsTheSpaceOfTheNextSegment) {
  Write();
  ASSERT_EQ(stage_->spare_bytes(), wal::kSegmentBytes);
  stage_->YieldSpareBytes();
  Write();
  EXPECT_EQ(stage_->spare_bytes(), 0u);
  EXPECT_FALSE(env_.Exists(std::string(kWalDir) + "/0.tmp"));
  clock_.Advance(WalStage::kYieldInterval);
  Write();
  EXPECT_EQ(stage_->spare_bytes(), wal::kSegmentBytes);
}

}  // namespace
}  // namespace kvorum::server
