#include "utl/export.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/log.h"
#include "server/bootstrap/bootstrap.h"
#include "tests/testing/temp_dir.h"
#include "tests/utl/tool_fixture.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

class ExportTest : public ToolTest {
 protected:
  ExportTest() {
    CHECK_OK(log::Configure({.level = log::Level::kError}));
    CHECK_OK(PosixEnv().WriteFile(dir_ / "saved", WithSum(*WriteImage(SmallDatabase()))));
    CHECK(Run("snapshot restore " + (dir_ / "saved") + " --data-dir " + data_) == 0);
  }
  Env& disk() override { return PosixEnv(); }
  // As of a kvorum that has started there once.
  void MakeStore() {
    server::Config config;
    config.data_dir = data_;
    ASSERT_OK(server::Bootstrap(config, PosixEnv(), clock_));
  }
  static auto KeysOf(const std::string& image) { return ReadImage(image)->at("key"); }

  const TempDir dir_;
  const std::string data_ = dir_ / "data";
  const std::string out_dir_ = dir_ / "out";
};

TEST_F(ExportTest, ADirectoryHasLogAndDatabase) {
  MakeStore();
  ASSERT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 0) << err();
  EXPECT_EQ(KeysOf(*PosixEnv().ReadFile(out_dir_ + "/member/snap/db")), SmallDatabase().at("key"));
  const auto records = wal::ValidSnapshotEntries(PosixEnv(), out_dir_ + "/member/wal");
  ASSERT_OK(records);
  EXPECT_EQ(records->back().index, Index(1));
  EXPECT_EQ(PosixEnv().List(out_dir_ + "/member/snap")->size(), 2u);
  EXPECT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 1);
  EXPECT_THAT(err(), HasSubstr(out_dir_ + " exists"));
}

TEST_F(ExportTest, ASnapshotHasItsSum) {
  MakeStore();
  ASSERT_EQ(RunOurs({"snapshot", "save", out_dir_, "--data-dir", data_}), 0) << err();
  EXPECT_THAT(out(), EndsWith("Snapshot saved at " + out_dir_ + "\n"));
  EXPECT_EQ(KeysOf(*PosixEnv().ReadFile(out_dir_)), SmallDatabase().at("key"));
  EXPECT_EQ(Run("snapshot restore " + out_dir_ + " --data-dir " + (dir_ / "again")), 0) << err();
}

TEST_F(ExportTest, ADirectoryOfNoKvorumIsTold) {
  EXPECT_EQ(RunOurs({"export", out_dir_, "--data-dir", data_}), 1);
  EXPECT_THAT(err(), HasSubstr("no store of kvorum below " + data_));
  EXPECT_FALSE(PosixEnv().Exists(out_dir_));
}

TEST_F(ExportTest, EtcdutlHasNoSuchCommand) { EXPECT_NE(Run("export x --data-dir y"), 0); }

}  // namespace
}  // namespace kvorum::utl
