#include "server/stages/apply_stage.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "tests/server/apply/applier_fixture.h"
#include "tests/testing/forwarding_backend.h"

namespace kvorum::server {
namespace {

class FillingBackend : public mvcc::ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;
  Status Commit(const mvcc::CommitPosition& position, const mvcc::Counters& counters) override {
    if (full) return absl::ResourceExhaustedError("no space left on device");
    ++commits;
    return ForwardingBackend::Commit(position, counters);
  }

  std::atomic<bool> full = false;
  int commits = 0;
};

class ApplyStageTest : public ApplierTest {
 protected:
  void SetUp() override {
    ApplierTest::SetUp();
    auto target = mvcc::OpenBackend({.env = &env_, .directory = "/filling", .create = true});
    ASSERT_OK(target);
    auto backend = std::make_unique<FillingBackend>(*std::move(target));
    backend_ = backend.get();
    ASSERT_OK_AND_ASSIGN(store_, mvcc::Store::Open(std::move(backend), {}));
    slot_.Set(store_);
    MakeStage(&clock_);
  }
  void MakeStage(Clock* clock) {
    stage_ = std::make_unique<ApplyStage>(
        ApplyStage::Options{.store = &slot_,
                            .applier = applier_.get(),
                            .membership = &members_,
                            .snapshots = &snapshots_,
                            .wait_list = &wait_list_,
                            .read_index = &read_index_,
                            .clock = clock},
        ApplyStage::Output{
            .on_applied = [](Index) {},
            .on_term_started = [](Term) {},
            .install =
                [this](const auto&) {
                  ++installs_;
                  return install_status_;
                },
            .reclaim_space = [this] { found_full_on_ = std::this_thread::get_id(); }});
  }
  static raft::SnapshotPtr SnapshotAt(uint64_t index) {
    auto snapshot = std::make_shared<raft::Snapshot>();
    snapshot->metadata.index = Index(index);
    snapshot->metadata.term = Term(1);
    return snapshot;
  }
  void StepLater() {
    clock_.Advance(ApplyStage::kRetryInterval);
    StepUntilIdle();
  }
  void StepUntilIdle() {
    while (stage_->Step(Wait::kNo)) {
    }
  }

  FillingBackend* backend_ = nullptr;
  Membership members_{MemberId(1)};
  WaitList wait_list_{clock_};
  LocalSnapshots snapshots_{{.entries = 1000, .bytes = 1 << 20}, slot_, members_, {}};
  ReadIndexQueue read_index_{std::chrono::seconds(1)};
  std::unique_ptr<ApplyStage> stage_;
  Status install_status_;
  int installs_ = 0;
  std::atomic<std::thread::id> found_full_on_;
};

// The compactor requests a commit every few milliseconds while the disk is full.
TEST_F(ApplyStageTest, RequestsForACommitDoNotPileUpWhileTheDiskIsFull) {
  backend_->full = true;
  stage_->RequestCommit();
  stage_->Step(Wait::kNo);
  ASSERT_TRUE(stage_->disk_full());
  for (int i = 0; i < 100; ++i) {
    stage_->RequestCommit();
    stage_->Step(Wait::kNo);
  }
  backend_->full = false;
  clock_.Advance(ApplyStage::kRetryInterval);
  StepUntilIdle();
  EXPECT_FALSE(stage_->disk_full());
  EXPECT_EQ(backend_->commits, 1) << "what has piled up asks for another";
}

// The stage's thread is sleeping without a deadline when an inline apply finds the disk full.
TEST_F(ApplyStageTest, RetriesAnEntryThatFailedToCommitInline) {
  MakeStage(&SystemClock());
  const StageThread thread(*stage_, "apply");
  for (int ran_inline = 0; ran_inline < 3;) {
    const Index index = stage_->applied() + 1;
    backend_->full = true;
    found_full_on_ = std::thread::id();
    {
      const WakeupBatch batch(InlinePolicy::kAny);
      stage_->Push({{.term = Term(1), .index = index}}, Wakeup::kMayWait);
    }
    while (found_full_on_ == std::thread::id()) std::this_thread::yield();
    if (found_full_on_ == std::this_thread::get_id()) ++ran_inline;
    backend_->full = false;
    while (stage_->applied() < index) std::this_thread::yield();
  }
}

TEST_F(ApplyStageTest, ASnapshotCountThatIsNeverReachedMakesNoSnapshot) {
  const auto snapshots_after_one_entry = [this](uint64_t count) {
    int saved = 0;
    LocalSnapshots snapshots({.entries = count, .bytes = 1 << 20, .last = Index(5)}, slot_,
                             members_, [&saved](const WalStage::LocalSnapshot&) { ++saved; });
    snapshots.OnCommitted(Index(6), Term(1), /*bytes=*/1);
    EXPECT_OK(store_->backend().Flush());
    snapshots.OnFlushed();
    return saved;
  };
  ASSERT_OK(store_->Commit({.index = Index(6), .term = Term(1)}));
  EXPECT_EQ(snapshots_after_one_entry(0), 1);
  EXPECT_EQ(snapshots_after_one_entry(UINT64_MAX), 0);
}

TEST_F(ApplyStageTest, SnapshotsWaitForANewEntryUnlessRequested) {
  ASSERT_OK(store_->Commit({.index = Index(6), .term = Term(1)}));
  ASSERT_OK(store_->backend().Flush());
  int saved = 0;
  LocalSnapshots snapshots({.entries = 0, .bytes = 1 << 20, .last = Index(5)}, slot_, members_,
                           [&saved](const WalStage::LocalSnapshot&) { ++saved; });
  snapshots.OnCommitted(Index(6), Term(1), /*bytes=*/1);
  EXPECT_EQ(saved, 1);
  snapshots.OnCommitted(Index(6), Term(1), /*bytes=*/100);
  EXPECT_EQ(saved, 1) << "nothing was applied since";
  snapshots.Want();
  snapshots.OnCommitted(Index(6), Term(1), /*bytes=*/0);
  EXPECT_EQ(saved, 2);
  snapshots.OnCommitted(Index(6), Term(1), /*bytes=*/0);
  EXPECT_EQ(saved, 2);
}

TEST_F(ApplyStageTest, RetriesASnapshotUntilThereIsSpace) {
  install_status_ = absl::ResourceExhaustedError("no space left on device");
  stage_->Push(SnapshotAt(5));
  StepUntilIdle();
  EXPECT_TRUE(stage_->disk_full());
  StepUntilIdle();
  EXPECT_EQ(installs_, 1) << "not before the interval has passed";
  StepLater();
  EXPECT_EQ(installs_, 2);
  install_status_ = absl::OkStatus();
  StepLater();
  EXPECT_FALSE(stage_->disk_full());
  EXPECT_EQ(stage_->applied(), Index(5));
  StepLater();
  EXPECT_EQ(installs_, 3);
}

// Waiting for readers of the old store is not a full disk, so writes must not be rejected.
TEST_F(ApplyStageTest, PendingSnapshotIsNotAFullDisk) {
  install_status_ = absl::UnavailableError("not yet");
  stage_->Push(SnapshotAt(5));
  StepUntilIdle();
  EXPECT_FALSE(stage_->disk_full());
  install_status_ = absl::OkStatus();
  StepLater();
  EXPECT_EQ(stage_->applied(), Index(5));
}

// The snapshot contains the batch, and installing it may free space.
TEST_F(ApplyStageTest, SnapshotSupersedesABatchThatLacksSpace) {
  backend_->full = true;
  stage_->RequestCommit();
  StepUntilIdle();
  ASSERT_TRUE(stage_->disk_full());
  stage_->Push(SnapshotAt(5));
  stage_->Push(SnapshotAt(7));
  StepUntilIdle();
  EXPECT_FALSE(stage_->disk_full());
  EXPECT_EQ(stage_->applied(), Index(7));
  EXPECT_EQ(installs_, 1) << "the later one holds the earlier one, too";
  EXPECT_EQ(backend_->commits, 0);
}

class ApplyDeletionsTest : public ApplyStageTest {
 protected:
  static constexpr int kDeletions = 6;
  static constexpr int kKeysEach = 1100;  // Two deletions reach the size of an early commit.

  // Stores the keys, and returns the entries that delete them.
  std::vector<LogEntry> Deletions() {
    std::vector<LogEntry> entries;
    mvcc::WriteTxn txn = store_->Begin();
    for (int n = 1; n <= kDeletions; ++n) {
      const std::string prefix = std::to_string(n);
      for (int i = 0; i < kKeysEach; ++i) {
        txn.Put(prefix + "/" + std::to_string(i) + std::string(1000, '.'), "", LeaseId(0));
      }
      etcdserverpb::InternalRaftRequest request;
      request.mutable_header()->set_id(n);
      request.mutable_delete_range()->set_key(prefix + "/");
      request.mutable_delete_range()->set_range_end(prefix + "0");
      entries.push_back(
          {.term = Term(1), .index = Index(n), .data = SharedBytes(request.SerializeAsString())});
    }
    txn.End();
    return entries;
  }
};

TEST_F(ApplyDeletionsTest, ManyDeletionsAreCommittedInParts) {
  stage_->Push(Deletions());
  StepUntilIdle();
  EXPECT_EQ(backend_->commits, kDeletions / 2);
  EXPECT_EQ(store_->key_count(), 0);
}

TEST_F(ApplyDeletionsTest, DeletionsThatArriveSeparatelyAreCommittedInParts) {
  for (const LogEntry& entry : Deletions()) stage_->Push(std::vector{entry});
  StepUntilIdle();
  EXPECT_EQ(backend_->commits, kDeletions / 2);
  EXPECT_EQ(store_->key_count(), 0);
}

TEST_F(ApplyDeletionsTest, EntriesAfterAnEarlyCommitWaitForSpace) {
  std::vector<LogEntry> entries = Deletions();
  const LogEntry last = entries.back();
  entries.pop_back();
  backend_->full = true;
  stage_->Push(std::move(entries));
  stage_->Push(std::vector{last});
  StepUntilIdle();
  StepLater();
  EXPECT_TRUE(stage_->disk_full());
  EXPECT_EQ(stage_->applied(), Index(0));
  EXPECT_EQ(store_->key_count(), (kDeletions - 2) * kKeysEach);
  backend_->full = false;
  StepLater();
  EXPECT_EQ(stage_->applied(), Index(kDeletions));
  EXPECT_EQ(store_->key_count(), 0);
}

}  // namespace
}  // namespace kvorum::server
