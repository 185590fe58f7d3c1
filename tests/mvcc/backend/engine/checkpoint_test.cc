// Copies checkpoints of a RocksDB backend to a second directory, as a snapshot transfer does.

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

constexpr char kCopyDir[] = "/copy";
constexpr StoreIdentity kRecipient{ClusterId(0xc1), MemberId(0x77)};

class CheckpointTest : public StoreTest {
 protected:
  std::unique_ptr<Checkpoint> Take() { return store_->backend().NewCheckpoint().value(); }

  void Copy(Checkpoint& checkpoint) {
    ASSERT_OK(env_.RemoveAll(kCopyDir));
    ASSERT_OK(env_.CreateDir(kCopyDir));
    for (size_t i = 0; i < checkpoint.files().size(); ++i) {
      const auto& [name, size] = checkpoint.files()[i];
      ASSERT_OK(CheckCheckpointFile(name, size));
      std::string bytes;
      while (bytes.size() < size) bytes += checkpoint.Read(i, bytes.size(), 1000).value();
      ASSERT_OK(env_.WriteFile(JoinPath(kCopyDir, name), bytes));
      ASSERT_OK(VerifyCheckpointFile(env_, kCopyDir, name));
    }
  }
  // Replaces the fixture's store with the copy.
  void Adopt() {
    ASSERT_OK_AND_ASSIGN(auto backend, AdoptCheckpoint(env_, kCopyDir, kRecipient));
    OpenWith(std::move(backend));
  }
  void CompactAndPurge() {
    ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
    Compactor compactor(*store_, SystemClock());
    while (!compactor.Done(store_->current_revision())) {
      ASSERT_OK(compactor.Step().status());
      Commit();
      ASSERT_OK(store_->backend().Flush());
    }
    while (compactor.DefragmentStep().value() != Compactor::Progress::kIdle) {
    }
  }
};

TEST_F(CheckpointTest, HasTheUnflushedCommitsAndNoLaterOnes) {
  Put("a", "1");
  store_->backend().batch().Put(Bucket::kMembers, "early", "x");
  Commit();
  const std::unique_ptr<Checkpoint> checkpoint = Take();
  Put("b", "2");
  store_->backend().batch().Put(Bucket::kMembers, "late", "x");
  Commit();
  ASSERT_OK(store_->backend().Flush());

  std::string rows;
  ASSERT_OK(checkpoint->VisitMembership([&rows](const Iterator& row) {
    rows += std::string(row.key()) + " ";
    if (row.key() == kConsistentIndexKey)
      rows += std::to_string(ReadBigEndian64(row.value())) + " ";
    return absl::OkStatus();
  }));
  EXPECT_EQ(rows, "early consistent_index 1 term ");
  Copy(*checkpoint);
  ASSERT_OK_AND_ASSIGN(auto backend, AdoptCheckpoint(env_, kCopyDir, kRecipient));
  ASSERT_OK_AND_ASSIGN(const auto copy, Store::Open(std::move(backend), {}));
  EXPECT_EQ(Text(copy->Range({kFirstKey, kToTheEnd}).value()), "a=1");
  EXPECT_EQ(copy->opened_at().index, Index(1));
}

TEST_F(CheckpointTest, KeepsItsFilesWhileTheBackendRewritesThem) {
  for (const char* value : {"1", "2", "3"}) Put("a", value);
  Commit();
  std::unique_ptr<Checkpoint> checkpoint = Take();
  const std::string table = JoinPath(StoreDirPath(kMemberDir, 0), checkpoint->files()[1].name);
  CompactAndPurge();
  Copy(*checkpoint);
  checkpoint.reset();
  EXPECT_FALSE(env_.Exists(table));
  Adopt();
  EXPECT_EQ(ListAll(2), "a=1");
}

TEST_F(CheckpointTest, TheCopyHasTheSameHashAfterACompactionAndItsOwnHighWaterMark) {
  Put("deleted", std::string(10000, 'x'));
  Delete("deleted");
  Put("a", "1");
  Commit();
  CompactAndPurge();
  Put("a", "2");
  Commit();
  const uint32_t hash = store_->Hash()->hash;
  const int64_t in_use = store_->size_in_use_bytes();
  Copy(*Take());
  Adopt();
  EXPECT_EQ(store_->Hash()->hash, hash);
  EXPECT_EQ(ListAll(2), "compacted");
  EXPECT_EQ(store_->size_bytes(), in_use);
}

TEST_F(CheckpointTest, TheOriginChangesWhenTheBackendIsReopened) {
  const uint64_t origin = Take()->origin();
  EXPECT_EQ(Take()->origin(), origin);
  Reopen();
  EXPECT_NE(Take()->origin(), origin);
}

TEST_F(CheckpointTest, AdoptionChangesTheMemberAndRefusesAnotherCluster) {
  Copy(*Take());
  EXPECT_CODE(kFailedPrecondition, AdoptCheckpoint(env_, kCopyDir, {ClusterId(9), MemberId(9)}));
  EXPECT_CODE(kFailedPrecondition, InspectCheckpoint(env_, kCopyDir, kRecipient));
  ASSERT_OK(AdoptCheckpoint(env_, kCopyDir, kRecipient).status());
  EXPECT_OK(InspectCheckpoint(env_, kCopyDir, kRecipient).status());
}

TEST_F(CheckpointTest, AnyDamagedByteIsFoundWithoutTheCorruptionHandler) {
  Put("a", "1");
  Commit();
  const std::unique_ptr<Checkpoint> checkpoint = Take();
  Copy(*checkpoint);
  static std::atomic<int> handled = 0;
  SetCorruptionHandler([](const Status&) { ++handled; });
  const std::string name = checkpoint->files()[1].name;
  const std::string path = JoinPath(kCopyDir, name);
  const std::string intact = env_.ReadFile(path).value();
  for (size_t i = 0; i < intact.size(); ++i) {
    // Nothing reads the padding of the footer.
    const size_t from_end = intact.size() - i;
    if (from_end > 12 && from_end < 53 && intact[i] == 0) continue;
    std::string damaged = intact;
    damaged[i] ^= 0x44;
    ASSERT_OK(env_.WriteFile(path, damaged));
    EXPECT_FALSE(VerifyCheckpointFile(env_, kCopyDir, name).ok()) << from_end << " from the end";
  }
  SetCorruptionHandler(nullptr);
  EXPECT_EQ(handled, 0);
}

TEST_F(CheckpointTest, OnlyTheNamesOfABackendsFilesAreAccepted) {
  for (const char* name :
       {"", ".", "..", "../STORE", "/1.sst", "../1.sst", "a/1.sst", ".sst", "LOCK", "000004.log",
        "MANIFEST-", "MANIFEST-1/../x", "OPTIONS-000007"}) {
    EXPECT_CODE(kInvalidArgument, CheckCheckpointFile(name, 10));
  }
  EXPECT_CODE(kInvalidArgument, CheckCheckpointFile("000001.sst", 0));
  EXPECT_CODE(kInvalidArgument, CheckCheckpointFile("MANIFEST-000001", uint64_t{1} << 30));
  ASSERT_OK(env_.CreateDir(kCopyDir));
  ASSERT_OK(env_.WriteFile(JoinPath(kCopyDir, "CURRENT"), "../member/store-0/MANIFEST-000005\n"));
  EXPECT_CODE(kDataLoss, VerifyCheckpointFile(env_, kCopyDir, "CURRENT"));
}

TEST_F(CheckpointTest, ACloneIsIndependentWithAndWithoutHardLinks) {
  Put("a", "1");
  Commit();
  Copy(*Take());
  ASSERT_OK(AdoptCheckpoint(env_, kCopyDir, kRecipient).status());
  for (const bool links : {true, false}) {
    const std::string dir = links ? "/linked" : "/copied";
    if (!links) env_.FailFromNthCall(FaultEnv::Op::kRename, 1, absl::InternalError("no links"));
    ASSERT_OK(CloneCheckpoint(env_, kCopyDir, dir));
    env_.ClearFaults();
    OpenWith(OpenBackend({.env = &env_, .directory = dir}).value());
    EXPECT_EQ(ListAll(), "a=1");
    Put("a", "2");
    Commit();
    CompactAndPurge();
    EXPECT_OK(InspectCheckpoint(env_, kCopyDir, kRecipient).status());
  }
}

}  // namespace
}  // namespace kvorum::mvcc
