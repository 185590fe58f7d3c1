#include "cmd/kvorumutl/commands/export.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "cmd/kvorumutl/database/export_source.h"
#include "server/datadir/data_lock.h"
#include "tests/cmd/kvorumutl/member_fixture.h"
#include "tests/testing/tree_state.h"
#include "wal/inspect.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;

class ExportTest : public MemberTest {
 protected:
  int RunExport() { return RunOurs({"export", out_dir_, "--data-dir", data_, "--timeout=1ns"}); }
  int RunSave(const std::string& wal_dir = "") {
    return RunOurs({"snapshot", "save", backup_, "--data-dir", data_, "--wal-dir=" + wal_dir,
                    "--timeout=1ns"});
  }
  void ExpectBothRefuse(const std::string& reason) {
    EXPECT_EQ(RunExport(), 1);
    EXPECT_THAT(err(), HasSubstr(reason));
    EXPECT_EQ(RunSave(), 1);
    EXPECT_THAT(err(), HasSubstr(reason));
    EXPECT_THAT(*PosixEnv().List(dir_.path()), ElementsAre("data", "saved"));
  }
  static auto KeysOf(const std::string& image) { return ReadImage(image)->at("key"); }
  // Saves a snapshot, and returns the number of its writes after those of SmallDatabase.
  size_t SavedWrites(const std::string& wal_dir = "") {
    CHECK_OK(PosixEnv().RemoveAll(backup_));
    EXPECT_EQ(RunSave(wal_dir), 0) << err();
    const StatusOr<std::string> image = PosixEnv().ReadFile(backup_);
    return image.ok() ? KeysOf(*image).size() - SmallDatabase().at("key").size() : SIZE_MAX;
  }

  std::string backup_ = dir_ / "backup.db";
  const std::string out_dir_ = dir_ / "out";
};

TEST_F(ExportTest, ExportedDirectoryHasWalAndDatabase) {
  Start();
  ASSERT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 0) << err();
  EXPECT_EQ(KeysOf(*PosixEnv().ReadFile(out_dir_ + "/member/snap/db")), SmallDatabase().at("key"));
  const auto records = wal::ValidSnapshotEntries(PosixEnv(), out_dir_ + "/member/wal");
  ASSERT_OK(records);
  EXPECT_EQ(records->back().index, Index(1));
  EXPECT_EQ(PosixEnv().List(out_dir_ + "/member/snap")->size(), 2u);
  EXPECT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 1);
  EXPECT_THAT(err(), HasSubstr(out_dir_ + " already exists"));
}

TEST_F(ExportTest, SnapshotHasItsChecksum) {
  Start();
  ASSERT_EQ(RunOurs({"snapshot", "save", out_dir_, "--data-dir", data_}), 0) << err();
  EXPECT_THAT(out(), EndsWith("Snapshot saved at " + out_dir_ + "\n"));
  EXPECT_EQ(KeysOf(*PosixEnv().ReadFile(out_dir_)), SmallDatabase().at("key"));
  EXPECT_EQ(Run("snapshot restore " + out_dir_ + " --data-dir " + (dir_ / "again")), 0) << err();
}

TEST_F(ExportTest, ReportsANonKvorumDirectory) {
  EXPECT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 1);
  EXPECT_THAT(err(), HasSubstr("no kvorum backend found in " + data_));
  EXPECT_FALSE(PosixEnv().Exists(out_dir_));
}

TEST_F(ExportTest, ReadingCommandsLeaveTheSourceUntouched) {
  Write(40);
  const auto before = TreeState(data_);
  EXPECT_EQ(RunExport(), 0) << err();
  EXPECT_EQ(TreeState(data_), before);
  EXPECT_EQ(SavedWrites(), 40u);
  EXPECT_EQ(err(), "");
  EXPECT_EQ(Run("migrate --target-version 3.7 --data-dir " + data_), 0) << err();
  EXPECT_EQ(TreeState(data_), before);
}

TEST_F(ExportTest, AServerAndAnExportExcludeEachOther) {
  Start();
  {
    ASSERT_OK_AND_ASSIGN(const auto server_lock, server::LockData(PosixEnv(), paths_));
    ExpectBothRefuse("is running on " + data_);
  }
  ASSERT_OK_AND_ASSIGN(const auto source, OpenForExport(PosixEnv(), paths_, Duration(1)));
  ASSERT_OK_AND_ASSIGN(const auto lock,
                       PosixEnv().Open(paths_.member + "/LOCK", OpenMode::kReadWrite));
  EXPECT_CODE(kFailedPrecondition, lock->TryLock());
}

// A refresh of the member's own file can be ahead of the flushed backend.
TEST_F(ExportTest, RescuesTheBackendBesideALaterFileOfItsOwn) {
  Write(3, Stage::kCommitted);
  WriteEtcdDatabase(4);
  const auto file = PosixEnv().Open(paths_.etcd_database(), OpenMode::kRead).value();
  ASSERT_OK(PosixEnv().WriteFile(paths_.member + "/SNAP-DB",
                                 StrCat(mvcc::boltfile::ReadMeta(*file).value().txid, "\n")));
  FlipBit(Segments().front(), PosixEnv().ReadFile(Segments().front())->find("eeeeeeee"));
  EXPECT_EQ(RunSave(), 0) << err();
  EXPECT_THAT(err(), HasSubstr("snap/db has later writes than the snapshot, up to index 4"));
}

TEST_F(ExportTest, RefusesADirectoryThatEtcdHasServedSince) {
  Write(3, Stage::kCommitted);
  WriteEtcdDatabase(4);
  ExpectBothRefuse("etcd or its tools have changed " + paths_.etcd_database());
  FlipBit(Segments().front(), 30);
  EXPECT_EQ(RunSave(), 1);
  EXPECT_THAT(err(), HasSubstr("etcd or its tools have changed"));
}

TEST_F(ExportTest, OlderBackendIsExportedWithTheEntriesThatItLacks) {
  WriteWalPastTheBackend();
  const auto before = TreeState(data_);
  EXPECT_EQ(RunOurs({"check", data_}), 0) << out();
  EXPECT_THAT(out(), HasSubstr("the next start replays the missing entries"));
  EXPECT_EQ(SavedWrites(), 42u);
  ASSERT_EQ(RunExport(), 0) << err();
  EXPECT_EQ(TreeState(data_), before);

  ASSERT_OK_AND_ASSIGN(const auto log, wal::Inspect(PosixEnv(), out_dir_ + "/member/wal"));
  EXPECT_EQ(log.start.index, Index(3));
  EXPECT_EQ(log.start.conf_state->voters_size(), 1);
  EXPECT_EQ(log.last_index(), Index(43));
  EXPECT_EQ(log.replay.hard_state, (HardState{.term = Term(2), .commit = Index(43)}));
  EXPECT_THAT(*PosixEnv().List(out_dir_ + "/member/snap"),
              ElementsAre("0000000000000002-0000000000000003.snap", "db"));
}

TEST_F(ExportTest, IncompleteBackendIsExportedFromItsNewestCompleteVersion) {
  Write(2, Stage::kApplied, Term(2));
  Write(3, Stage::kApplied, Term(2));
  const std::vector<std::string> files = Files(paths_.member + "/store-1", ".sst");
  ASSERT_OK(PosixEnv().RemoveFile(files.back()));
  const auto before = TreeState(data_);
  EXPECT_EQ(RunOurs({"check", data_}), 1);
  EXPECT_THAT(out(), HasSubstr(files.back() + " is missing\n  Next step: Start the member"));
  EXPECT_EQ(SavedWrites(), 5u);
  EXPECT_THAT(err(), HasSubstr(files.back() + " is missing"));
  ASSERT_EQ(RunExport(), 0) << err();
  EXPECT_THAT(err(), HasSubstr(files.back() + " is missing"));
  EXPECT_EQ(TreeState(data_), before);
  EXPECT_EQ(KeysOf(*PosixEnv().ReadFile(out_dir_ + "/member/snap/db")).size(),
            SmallDatabase().at("key").size() + 2);
  EXPECT_EQ(wal::Inspect(PosixEnv(), out_dir_ + "/member/wal")->last_index(), Index(6));

  // The restored keys are in no WAL entry.
  ASSERT_OK(PosixEnv().RemoveAll(out_dir_));
  ASSERT_OK(PosixEnv().RemoveFile(backup_));
  ASSERT_OK(PosixEnv().RemoveFile(files.front()));
  ExpectBothRefuse("No such file or directory");
}

TEST_F(ExportTest, RefusesABackendThatTheWalCannotContinue) {
  Write(3, Stage::kCommitted);
  ASSERT_OK(Start().wal->SaveSnapshot(
      {.index = Index(4), .term = Term(1), .conf_state = raftpb::ConfState()}));
  ExpectBothRefuse("begins");
}

TEST_F(ExportTest, SaveReplaysASingleVotersEntriesAfterTheCommitIndex) {
  Write(2, Stage::kLogged);
  EXPECT_EQ(SavedWrites(), 2u);
  EXPECT_EQ(err(), "");
  EXPECT_THAT(*PosixEnv().List(dir_.path()), ElementsAre("backup.db", "data", "saved"));
  EXPECT_EQ(RunExport(), 0) << err();
}

TEST_F(ExportTest, SaveRescuesTheWritesBeforeTheDamageInAWal) {
  Write(2);
  Write(3, Stage::kCommitted);
  const std::string segment = Segments().back();
  const std::string bytes = *PosixEnv().ReadFile(segment);
  const std::string part(900, 'e');
  FlipBit(segment, bytes.rfind(part, bytes.rfind(part) - part.size()));  // This is in entry 5.
  EXPECT_EQ(RunExport(), 1);
  EXPECT_THAT(err(), HasSubstr(segment));
  EXPECT_EQ(SavedWrites(), 3u);
  EXPECT_THAT(err(), HasSubstr("up to index 4 (revision 7). All later writes are missing"));
  EXPECT_THAT(err(), ::testing::Not(HasSubstr("The last resort is")));
  // The replay fails, because this name is too long for the suffix of the temporary directory.
  backup_ = dir_ / std::string(239, 'b');
  EXPECT_EQ(SavedWrites(), 2u);
  EXPECT_THAT(err(),
              HasSubstr("Warning: the snapshot holds only the RocksDB backend, up to index 3 "
                        "(revision 6). All later writes are missing"));
  EXPECT_THAT(err(), HasSubstr(segment));
  EXPECT_EQ(RunOurs({"snapshot", "status", "--require-hash", backup_}), 0) << err();
}

TEST_F(ExportTest, SaveDoesNotMistakeAForgottenWalDirForALostWal) {
  Write(2);
  Write(1, Stage::kCommitted);
  ASSERT_OK(PosixEnv().Rename(paths_.wal, dir_ / "wal"));
  EXPECT_EQ(SavedWrites(dir_ / "wal"), 3u);
  ASSERT_OK(PosixEnv().RemoveFile(backup_));
  EXPECT_EQ(RunSave(), 1);
  EXPECT_THAT(err(), HasSubstr("--wal-dir"));
  ASSERT_OK(PosixEnv().CreateDir(dir_ / "empty"));
  EXPECT_EQ(SavedWrites(dir_ / "empty"), 2u);
  EXPECT_THAT(err(), HasSubstr("All later writes are missing"));
}

TEST_F(ExportTest, SaveDoesNotMistakeAnUnreadableWalForADamagedOne) {
  Write(2, Stage::kCommitted);
  // A symbolic link loop makes open() fail for root too, unlike missing permissions.
  const std::string segment = Segments().back();
  ASSERT_OK(PosixEnv().RemoveFile(segment));
  std::filesystem::create_symlink(segment, segment);
  ExpectBothRefuse(segment);
}

TEST_F(ExportTest, AcceptsANewVolume) {
  Start();
  ASSERT_OK(PosixEnv().CreateDirs(out_dir_ + "/lost+found"));
  ASSERT_EQ(RunExport(), 0) << err();
  EXPECT_THAT(*PosixEnv().List(out_dir_), ElementsAre("lost+found", "member"));
  EXPECT_EQ(RunOurs({"check", out_dir_}), 0) << out();
}

TEST_F(ExportTest, AcceptsAndRemovesTheFilesThatADeletedMemberLeft) {
  Start();
  ASSERT_OK(PosixEnv().CreateDirs(out_dir_));
  ASSERT_OK(PosixEnv().WriteFile(out_dir_ + "/stale-copy", ""));
  ASSERT_OK(PosixEnv().WriteFile(out_dir_ + "/proxy", "kvorum created this file"));
  ASSERT_EQ(RunExport(), 0) << err();
  EXPECT_THAT(*PosixEnv().List(out_dir_), ElementsAre("member"));
}

TEST_F(ExportTest, KeepsFilesThatItDidNotCreate) {
  Start();
  ASSERT_OK(PosixEnv().WriteFile(out_dir_ + ".part", "data"));
  EXPECT_EQ(RunExport(), 0) << err();
  EXPECT_TRUE(PosixEnv().Exists(out_dir_ + ".part"));
  std::filesystem::create_symlink(dir_ / "unmounted/file", backup_);
  EXPECT_EQ(RunSave(), 1);
  EXPECT_TRUE(std::filesystem::is_symlink(backup_));
}

TEST_F(ExportTest, EtcdutlHasNoSuchCommand) { EXPECT_NE(Run("export x --data-dir y"), 0); }

}  // namespace
}  // namespace kvorum::utl
