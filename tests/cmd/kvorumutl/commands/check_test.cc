#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cmd/kvorumutl/database/file_lock.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/data_lock.h"
#include "tests/cmd/kvorumutl/member_fixture.h"
#include "tests/testing/tree_state.h"
#include "wal/inspect.h"
#include "wal/snap/snap_db.h"

namespace kvorum::utl {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

class CheckTest : public MemberTest {
 protected:
  // Runs the command, which must not modify anything, and returns the files of its errors.
  std::vector<std::string> DamagedFiles(const std::string& wal_dir = "") {
    const auto before = TreeState(dir_.path());
    const int code = RunOurs({"check", data_, "-w", "json", "--wal-dir=" + wal_dir});
    EXPECT_EQ(TreeState(dir_.path()), before);
    report_ = nlohmann::json::parse(out());
    std::vector<std::string> files;
    for (const nlohmann::json& error : report_["errors"]) {
      files.push_back(error["file"].get<std::string>());
      EXPECT_NE(error["cause"], "");
      EXPECT_NE(error["nextStep"], "");
    }
    EXPECT_EQ(code, files.empty() ? 0 : 1);
    EXPECT_EQ(report_["ok"], files.empty());
    return files;
  }
  std::string BackendDir() { return *mvcc::CurrentStoreDir(PosixEnv(), paths_.member); }

  nlohmann::json report_;
};

TEST_F(CheckTest, AcceptsAHealthyDirectoryBeforeAndAfterTheFirstStart) {
  EXPECT_THAT(DamagedFiles(), ElementsAre());
  EXPECT_EQ(report_["snapshotFiles"], 2);
  Write(40);
  EXPECT_THAT(DamagedFiles(), ElementsAre());
  EXPECT_EQ(report_["appliedIndex"], 41);
  EXPECT_GE(report_["lastTerm"], 1);
  EXPECT_EQ(report_["walSegments"], Segments().size());
  EXPECT_EQ(report_["sstFiles"], Files(BackendDir(), ".sst").size());
  EXPECT_EQ(RunOurs({"check", data_}), 0);
  EXPECT_THAT(out(), EndsWith("No damage found.\n"));
}

TEST_F(CheckTest, ReportsEveryDamagedFileOnce) {
  Write(70);
  Write(20);
  const std::vector<std::string> segments = Segments();
  ASSERT_GE(segments.size(), 6u);
  const std::string sst = Files(BackendDir(), ".sst").back();
  const std::string snap = Files(paths_.snap, ".snap").front();
  const std::string received = JoinPath(paths_.snap, wal::snap::SnapDbName(Index(7)));
  ASSERT_OK(PosixEnv().RemoveFile(segments[2]));
  FlipBit(segments[1], 3000);
  FlipBit(segments[4], 3000);
  FlipBit(sst, 20);
  FlipBit(snap, 20);
  ASSERT_OK(PosixEnv().WriteFile(received, WriteImage(SmallDatabase())->substr(0, 9000)));
  EXPECT_THAT(DamagedFiles(), UnorderedElementsAre(EndsWith("/0000000000000002-*.wal"), segments[1],
                                                   segments[4], sst, snap, received));
  EXPECT_EQ(RunOurs({"check", data_}), 1);
  EXPECT_THAT(out(), HasSubstr("ERROR: " + snap + "\n  Cause: snap: crc mismatch\n  Next step: "));
  EXPECT_EQ(err(), "Error: found 6 problems in " + data_ + "\n");
}

TEST_F(CheckTest, NamesTheSstFileThatStopsStartup) {
  Write(3);
  const std::string sst = Files(BackendDir(), ".sst").front();
  FlipBit(sst, 20);
  EXPECT_THAT(DamagedFiles(), ElementsAre(sst));
  ASSERT_OK(PosixEnv().RemoveFile(sst));
  EXPECT_THAT(DamagedFiles(), ElementsAre(sst));
}

TEST_F(CheckTest, FindsAnSstBlockThatStartupDoesNotRead) {
  Write(200);
  const std::string sst = Files(BackendDir(), ".sst").back();
  FlipBit(sst, PosixEnv().Stat(sst)->size / 4);
  ASSERT_OK(server::PlanStart(server::InspectDirectory(PosixEnv(), paths_)).refusal);
  EXPECT_THAT(DamagedFiles(), ElementsAre(sst));
}

TEST_F(CheckTest, ReportsAWalThatLacksAppliedEntries) {
  Write(40);
  ASSERT_OK(PosixEnv().RemoveFile(Segments().back()));
  EXPECT_THAT(DamagedFiles(), ElementsAre(Segments().back()));
}

TEST_F(CheckTest, TheCheckpointOfTheLastSnapshotIsANotice) {
  Write(3);
  ASSERT_OK_AND_ASSIGN(const wal::Inspection log, wal::Inspect(PosixEnv(), paths_.wal));
  const std::string checkpoint = paths_.received_checkpoint(log.start.index);
  ASSERT_OK(PosixEnv().CreateDir(checkpoint));
  EXPECT_THAT(DamagedFiles(), ElementsAre());
  ASSERT_EQ(report_["notices"].size(), 1u);
  EXPECT_EQ(report_["notices"][0]["file"], checkpoint);
}

TEST_F(CheckTest, ATornTailIsANotice) {
  Write(3);
  ASSERT_OK_AND_ASSIGN(const wal::Inspection log, wal::Inspect(PosixEnv(), paths_.wal));
  ASSERT_OK_AND_ASSIGN(const auto tail, PosixEnv().Open(log.last_segment, OpenMode::kReadWrite));
  ASSERT_OK(tail->WriteAt(log.end_offset, std::string("\0\x08\0\0\0\0\0\0torn", 12)));
  EXPECT_THAT(DamagedFiles(), ElementsAre());
  ASSERT_EQ(report_["notices"].size(), 1u);
  EXPECT_EQ(report_["notices"][0]["file"], log.last_segment);
}

TEST_F(CheckTest, ChecksADirectoryOfEtcd) {
  Write(3, Stage::kCommitted);
  ASSERT_OK(PosixEnv().RemoveAll(BackendDir()));
  ASSERT_OK(mvcc::DisownStoreDir(PosixEnv(), paths_.member));
  WriteEtcdDatabase(4);
  EXPECT_THAT(DamagedFiles(), ElementsAre());
  FlipBit(paths_.etcd_database(), 3 * mvcc::boltfile::kPageBytes);
  EXPECT_THAT(DamagedFiles(), ElementsAre(paths_.etcd_database()));
  WriteEtcdDatabase(5);
  EXPECT_EQ(DamagedFiles().size(), 1u);
}

TEST_F(CheckTest, UsesTheWalDirFlag) {
  Write(1);
  ASSERT_OK(PosixEnv().Rename(paths_.wal, dir_ / "wal"));
  EXPECT_THAT(DamagedFiles(dir_ / "wal"), ElementsAre());
  EXPECT_EQ(DamagedFiles().size(), 1u);
  EXPECT_THAT(out(), HasSubstr("--wal-dir"));
}

TEST_F(CheckTest, ReportsARunningServer) {
  const auto expect_in_use = [this] {
    EXPECT_EQ(RunOurs({"check", data_}), 2);
    EXPECT_THAT(err(), HasSubstr("a server or another kvorumutl is running on " + data_));
  };
  {
    const auto etcd = FileLock::Take(paths_.etcd_database(), FileLock::Kind::kExclusive, {});
    expect_in_use();
  }
  const auto kvorum = server::LockData(PosixEnv(), paths_);
  expect_in_use();
}

TEST_F(CheckTest, RejectsOtherDirectories) {
  EXPECT_EQ(RunOurs({"check", paths_.member}), 1);
  EXPECT_THAT(err(), HasSubstr("is not a readable data directory"));
}

}  // namespace
}  // namespace kvorum::utl
