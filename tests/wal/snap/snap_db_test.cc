#include "wal/snap/snap_db.h"

#include "base/failpoint/failpoint.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal::snap {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SnapDbTest : public WalTest {
 protected:
  SnapDbTest() {
    EXPECT_OK(env_.CreateDirs(dir_));
    env_.SyncEverything();
  }
  std::unique_ptr<SnapDbReceiver> Receive(uint64_t index) {
    return SnapDbReceiver::Create(env_, dir_, Index(index)).value();
  }
};

TEST_F(SnapDbTest, ReceivedDatabaseIsFoundAndDurable) {
  auto receiver = Receive(0x1f);
  ASSERT_OK(receiver->Append("first "));
  ASSERT_OK(receiver->Append("second"));
  EXPECT_EQ(receiver->bytes(), 12u);
  EXPECT_EQ(FindSnapDb(env_, dir_, Index(0x1f)).status(),
            absl::NotFoundError("snap: snapshot file doesn't exist"));
  ASSERT_OK(receiver->Commit());
  receiver.reset();
  env_.Crash();
  EXPECT_THAT(FileNames(), ElementsAre("000000000000001f.snap.db"));
  EXPECT_EQ(*env_.ReadFile(*FindSnapDb(env_, dir_, Index(0x1f))), "first second");
}

TEST_F(SnapDbTest, AbandonedTransferLeavesNothing) {
  ASSERT_OK(Receive(1)->Append("half"));
  EXPECT_THAT(FileNames(), IsEmpty());
}

TEST_F(SnapDbTest, SecondOfTwoTransfersReplacesTheFirst) {
  auto first = Receive(1), second = Receive(1);
  ASSERT_OK(first->Append("first"));
  ASSERT_OK(second->Append("second"));
  ASSERT_OK(first->Commit());
  ASSERT_OK(second->Commit());
  second.reset();
  EXPECT_THAT(FileNames(), ElementsAre("0000000000000001.snap.db"));
  EXPECT_EQ(Bytes("0000000000000001.snap.db"), "second");
}

TEST_F(SnapDbTest, TransferAfterAFailedDirectorySyncIsDurable) {
  env_.FailNthCall(FaultEnv::Op::kSyncDir, 1, absl::InternalError("bad disk"));
  EXPECT_FALSE(Receive(1)->Commit().ok());
  ASSERT_OK(Receive(1)->Commit());
  env_.Crash();
  EXPECT_OK(FindSnapDb(env_, dir_, Index(1)).status());
}

// The WAL records the snapshot next, and the member could not restart without the database.
TEST_F(SnapDbTest, ExistingDatabaseIsMadeDurable) {
  SetBytes("0000000000000001.snap.db", "first");  // its name is not synced yet
  auto receiver = Receive(1);
  ASSERT_OK(receiver->Append("second"));
  ASSERT_OK(receiver->Commit());
  env_.Crash();
  EXPECT_OK(FindSnapDb(env_, dir_, Index(1)).status());
}

#ifdef KVORUM_FAILPOINTS
TEST_F(SnapDbTest, ADatabaseWhoseNameMayBeLostCanBeSentAgain) {
  ASSERT_OK(failpoint::Enable("snapDBDirSyncError", R"(return("no sync"))"));
  auto receiver = Receive(1);
  ASSERT_OK(receiver->Append("first"));
  EXPECT_EQ(receiver->Commit(), absl::InternalError("no sync"));
  ASSERT_OK(failpoint::Disable("snapDBDirSyncError"));
  receiver = Receive(1);
  ASSERT_OK(receiver->Append("second"));
  ASSERT_OK(receiver->Commit());
  env_.Crash();
  EXPECT_OK(FindSnapDb(env_, dir_, Index(1)).status());
}
#endif

TEST_F(SnapDbTest, StartupRemovesCrashLeftovers) {
  auto receiver = Receive(1);
  ASSERT_OK(receiver->Append("half"));
  env_.KillProcess();
  SetBytes("0000000000000001.snap.db", "x");
  ASSERT_OK(RemovePartialFiles(env_, dir_));
  EXPECT_THAT(FileNames(), ElementsAre("0000000000000001.snap.db"));
}

TEST_F(SnapDbTest, CopiesOfKilledToolsAreSwept) {
  for (const char* name : {"db", "db.tmp.kvorumutl", "db.tmp.123"}) SetBytes(name, "x");
  ASSERT_OK(RemovePartialFiles(env_, dir_));
  EXPECT_THAT(FileNames(), ElementsAre("db"));
}

TEST_F(SnapDbTest, OnlyExactTemporaryNamesAreSwept) {
  const std::vector<std::string> kept = {"db.tmp",        "db.tmp.saved",  "tmp",
                                         "tmp-backup.db", "tmp.snap.part", "tmp1.bak"};
  for (const std::string& name : kept) SetBytes(name, "x");
  for (const char* name :
       {"tmp0", "tmp2837461", "db.tmp.kvorum", "tmp.0000000000000001-0000000000000009.snap.part"}) {
    SetBytes(name, "x");
  }
  ASSERT_OK(RemovePartialFiles(env_, dir_));
  EXPECT_EQ(FileNames(), kept);
}

TEST_F(SnapDbTest, OnlyExactDatabaseNamesAreRemoved) {
  for (const char* name : {"20260101.snap.db", "bad.snap.db"}) SetBytes(name, "x");
  ASSERT_OK(RemoveSnapDbs(env_, dir_, [](Index) { return true; }));
  EXPECT_THAT(FileNames(), ElementsAre("20260101.snap.db", "bad.snap.db"));
}

TEST_F(SnapDbTest, FailedSyncPublishesNothing) {
  auto receiver = Receive(1);
  ASSERT_OK(receiver->Append("data"));
  env_.FailNthCall(FaultEnv::Op::kSync, 1, absl::InternalError("bad disk"));
  EXPECT_FALSE(receiver->Commit().ok());
  receiver.reset();
  EXPECT_THAT(FileNames(), IsEmpty());
}

// The reserve keeps the WAL writable, whether or not the transfer succeeds.
TEST_F(SnapDbTest, TransferFailsBeforeItFillsTheDisk) {
  env_.SetDiskBytes(1000);
  auto receiver = SnapDbReceiver::Create(env_, dir_, Index(1), /*reserve_bytes=*/300).value();
  ASSERT_OK(receiver->Append(std::string(700, 'x')));
  const Status refused = receiver->Append("x");
  EXPECT_TRUE(absl::IsResourceExhausted(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()),
              ::testing::HasSubstr("not enough disk space for the received snapshot in"));
  EXPECT_EQ(*env_.FreeBytes(dir_), 300u);
  receiver.reset();
  EXPECT_THAT(FileNames(), IsEmpty());
  EXPECT_EQ(*env_.FreeBytes(dir_), 1000u);
}

TEST_F(SnapDbTest, RemovesObsoleteDatabases) {
  for (const char* name : {"0000000000000009.snap.db", "000000000000000a.snap.db", "zz.snap.db",
                           "0000000000000001-0000000000000009.snap"}) {
    SetBytes(name, "x");
  }
  ASSERT_OK(RemoveSnapDbs(env_, dir_, [](Index index) { return index < Index(10); }));
  EXPECT_THAT(FileNames(), ElementsAre("0000000000000001-0000000000000009.snap",
                                       "000000000000000a.snap.db", "zz.snap.db"));
}

TEST_F(SnapDbTest, PurgeCountsOnlySnapFiles) {
  const std::string oldest = "0000000000000001-0000000000000001.snap";
  SetBytes(oldest, "x");
  SetBytes("0000000000000001-0000000000000002.snap", "x");
  for (const uint64_t index : {1, 2}) SetBytes(SnapDbName(Index(index)), "x");
  EXPECT_THAT(*PurgeSnapFiles(env_, dir_, 1), ElementsAre(oldest));
}

TEST_F(SnapDbTest, AnUnreadableDatabaseIsNotReportedAsMissing) {
  const Status denied = absl::InternalError("Permission denied");
  env_.FailNthCall(FaultEnv::Op::kInspect, 1, denied);
  EXPECT_EQ(FindSnapDb(env_, dir_, Index(1)).status(), denied);
}

}  // namespace
}  // namespace kvorum::wal::snap
