// Tests the lists of files of the member and of all features together.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/files/durable_dirs.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "features/backup/upload/files.h"
#include "features/join/files.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"
#include "server/jobs/set_aside.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/generated.h"

namespace kvorum::server {
namespace {

std::vector<DataFile> AllDataFiles() {
  std::vector<DataFile> all;
  for (const DataFiles list :
       {DataFiles(kCoreFiles), DataFiles(join::kJoinFiles), DataFiles(backup::kBackupFiles)}) {
    all.insert(all.end(), list.begin(), list.end());
  }
  return all;
}

std::string TableOfFiles() {
  std::string table =
      "| path | owner | contents | if it is damaged | restore | replacement "
      "|\n|---|---|---|---|---|---|\n";
  for (const DataFile& file : AllDataFiles()) {
    StrAppend(&table, "| `", file.path, "` | ", file.owner, " | ",
              file.set_aside ? "**Set aside.** " : "", file.contents, " | ",
              file.if_damaged.empty() ? "No effect." : file.if_damaged, " | ",
              file.survives_restore ? "" : "removed", " | ",
              file.survives_replacement ? "stays" : "moved", " |\n");
  }
  return table;
}

TEST(DataFilesTest, TheGeneratedTableIsCurrent) {
  ExpectGenerated(KVORUM_SOURCE_DIR "/docs/files.md", "generates the table. -->\n\n",
                  TableOfFiles());
}

TEST(DataFilesTest, ARestoreRemovesExactlyTheFilesThatDeclareIt) {
  FaultEnv env;
  ASSERT_OK(CreateDurableDirs(env, "/member"));
  const std::vector<DataFile> all = AllDataFiles();
  for (const DataFile& kind : all) ASSERT_OK(StateFile(env, "/member", kind).Write("old"));
  ASSERT_OK(RemoveFormerState(env, "/member", {DataFiles(all)}, NewHistory::kNewWal));
  EXPECT_TRUE(env.Exists("/member/JOIN"));
  EXPECT_FALSE(env.Exists("/member/BACKUP"));
  ASSERT_OK(RemoveFormerState(env, "/member", {DataFiles(all)}, NewHistory::kRestore));
  env.Crash({});
  for (const DataFile& kind : all) {
    EXPECT_EQ(StateFile(env, "/member", kind).Exists(), kind.survives_restore) << kind.path;
  }
}

TEST(DataFilesTest, TheInventoryFindsEachKindOnEachVolume) {
  FaultEnv env;
  const DataPaths paths{.data = "/d", .member = "/d/member", .wal = "/w", .snap = "/d/member/snap"};
  const std::vector<std::string> set_aside = {"/d/damaged",
                                              "/w/damaged",
                                              "/d/replaced-a1",
                                              "/d/member/replaced-store",
                                              "/d/member/etcd-original-2",
                                              "/d/member/store-0.orphaned",
                                              "/d/member/store-7.incomplete",
                                              "/d/member/store-7.incomplete-2"};
  for (const std::string& dir : set_aside) ASSERT_OK(CreateDurableDirs(env, dir));
  for (const char* dir : {"/d/member/store-7", "/d/member/store-7.bak", "/d/etcd-original"}) {
    ASSERT_OK(env.CreateDir(dir));
  }
  const std::vector<DataFile> all = AllDataFiles();
  EXPECT_THAT(SurveySetAside(env, paths, all).value(),
              ::testing::UnorderedElementsAreArray(set_aside));
  const std::string metrics = metrics::Default().Text();
  EXPECT_THAT(metrics, ::testing::HasSubstr("\nkvorum_auto_join_damaged_copy 1\n"));
  EXPECT_THAT(metrics, ::testing::HasSubstr("\nkvorum_auto_join_replaced_copies 1\n"));
  EXPECT_THAT(metrics, ::testing::HasSubstr("\nkvorum_incomplete_backends 2\n"));
}

}  // namespace
}  // namespace kvorum::server
