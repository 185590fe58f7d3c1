#include "cmd/kvorumutl/commands/migrate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/log/log.h"
#include "proto/raft_internal.pb.h"
#include "server/bootstrap/bootstrap.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

class MigrateTest : public ToolTest {
 protected:
  MigrateTest() {
    CHECK_OK(log::Configure({.level = log::Level::kError}));
    Restore(SmallDatabase());
  }
  Env& disk() override { return PosixEnv(); }
  void Restore(const Buckets& buckets) {
    ASSERT_OK(PosixEnv().RemoveAll(data_));
    ASSERT_OK(PosixEnv().WriteFile(dir_ / "saved", WithSum(*WriteImage(buckets))));
    ASSERT_EQ(Run("snapshot restore " + (dir_ / "saved") + " --data-dir " + data_), 0) << err();
  }
  int Migrate(const std::string& flags) { return Run("migrate --data-dir " + data_ + " " + flags); }
  Buckets Rows() { return *ReadImage(*PosixEnv().ReadFile(data_ + "/member/snap/db")); }
  // Appends `request` to the WAL after the snapshot.
  void AppendToLog(const etcdserverpb::InternalRaftRequest& request) {
    const std::string dir = data_ + "/member/wal";
    const auto records = wal::ValidSnapshotEntries(PosixEnv(), dir);
    auto opened = wal::Wal::Open(PosixEnv(), dir, records->back());
    ASSERT_OK(opened);
    const LogEntry entry{
        .term = Term(1), .index = Index(2), .data = SharedBytes(request.SerializeAsString())};
    ASSERT_OK(opened->wal->Save({.term = Term(1), .commit = Index(2)}, {&entry, 1}));
    ASSERT_OK(opened->wal->Close());
  }

  const TempDir dir_;
  const std::string data_ = dir_ / "data";
};

TEST_F(MigrateTest, ValidatesTheTargetFirst) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"3", "wrong target version format, expected \"X.Y\", got \"3\""},
      {"3.6.1", "wrong target version format, expected \"X.Y\", got \"3.6.1\""},
      {"3.x", "failed to parse target version: strconv.ParseInt: parsing \"x\": invalid syntax"},
      {"y.3", "failed to parse target version: strconv.ParseInt: parsing \"y\": invalid syntax"},
      {"3.4", "target version \"3.4\" not supported. Minimal \"3.5\""}};
  for (const auto& [version, error] : cases) {
    EXPECT_EQ(Run("migrate --data-dir /nosuch --target-version " + version), 128);
    EXPECT_EQ(err(), "Error: " + error + "\n");
  }
  EXPECT_EQ(Run("migrate --data-dir /nosuch --target-version 3.6"), 1);
  EXPECT_EQ(err(), "Error: stat /nosuch/member/snap/db: no such file or directory\n");
}

TEST_F(MigrateTest, ChangesOnlyTheStorageVersion) {
  Buckets expected = Rows();
  EXPECT_EQ(Migrate("--target-version 3.7"), 0);
  EXPECT_THAT(err(), EndsWith("\tstorage version up-to-date\t{\"storage-version\": \"3.7\"}\n"));
  EXPECT_EQ(Rows(), expected);
  EXPECT_EQ(Migrate("--target-version 3.6"), 0) << err();
  EXPECT_THAT(err(), EndsWith("\tupdated storage version\t{\"new-storage-version\": \"3.6.0\"}\n"));
  expected["meta"]["storageVersion"] = "3.6.0";
  EXPECT_EQ(Rows(), expected);
  EXPECT_EQ(Migrate("--target-version 3.5"), 0) << err();
  expected["meta"].erase("storageVersion");
  EXPECT_EQ(Rows(), expected);
  EXPECT_EQ(Migrate("--target-version 3.7"), 0) << err();
  EXPECT_THAT(err(), HasSubstr("{\"new-storage-version\": \"3.6.0\"}\n"));
  EXPECT_THAT(err(), HasSubstr("{\"new-storage-version\": \"3.7.0\"}\n"));
  expected["meta"]["storageVersion"] = "3.7.0";
  EXPECT_EQ(Rows(), expected);
}

TEST_F(MigrateTest, UnknownReleasesAreRefusedUnlessForced) {
  EXPECT_EQ(Migrate("--target-version 3.8"), 1);
  EXPECT_EQ(err(), "Error: cannot create migration plan: version \"3.8.0\" is not supported\n");
  EXPECT_EQ(Migrate("--target-version 4.0"), 1);
  EXPECT_THAT(err(), EndsWith("Error: cannot create migration plan: changing major storage version "
                              "is not supported\n"));
  EXPECT_EQ(Rows(), Rows());
  EXPECT_EQ(Migrate("--target-version 3.8 --force"), 0) << err();
  EXPECT_THAT(err(), HasSubstr("\tforcefully set storage version\t{\"storage-version\": \"3.8\"}"));
  EXPECT_EQ(Rows()["meta"]["storageVersion"], "3.8.0");
}

TEST_F(MigrateTest, WalWithNewerEntriesPreventsADowngrade) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_downgrade_version_test()->set_ver("3.6.0");
  AppendToLog(request);
  EXPECT_EQ(Migrate("--target-version 3.6"), 0) << err();
  EXPECT_EQ(Migrate("--target-version 3.5"), 1);
  EXPECT_EQ(err(),
            "Error: cannot downgrade storage, WAL contains newer entries, as the target version "
            "(3.5.0) is lower than the version (3.6.0) detected from WAL logs\n");
  EXPECT_EQ(Migrate("--target-version 3.5 --force"), 0);
  EXPECT_THAT(err(), EndsWith("\tforcefully cleared storage version\n"));
  EXPECT_FALSE(Rows()["meta"].contains("storageVersion"));
}

TEST_F(MigrateTest, ChangesNothingWithoutAWal) {
  ASSERT_OK(PosixEnv().RemoveAll(data_ + "/member/wal"));
  EXPECT_EQ(Migrate("--target-version 3.6"), 1);
  EXPECT_THAT(err(), HasSubstr("Error: failed to get the lastest snapshot: "));
  EXPECT_EQ(Rows()["meta"]["storageVersion"], "3.7.0");
}

TEST_F(MigrateTest, RefusesToMigrateAKvorumStoreToOtherReleases) {
  server::Config config;
  config.data_dir = data_;
  ASSERT_OK(server::Bootstrap(config, PosixEnv(), clock_));
  EXPECT_EQ(Migrate("--target-version 3.7"), 0) << err();
  EXPECT_EQ(Migrate("--target-version 3.6"), 1);
  EXPECT_THAT(err(), HasSubstr("is a kvorum RocksDB backend, which etcd cannot open"));
}

}  // namespace
}  // namespace kvorum::utl
