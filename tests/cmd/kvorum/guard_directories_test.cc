#include "cmd/kvorum/guard_directories.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <optional>
#include <string>

#include "server/takeover/stale_copy.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"
#include "wal/wal.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;

server::DataPaths PathsIn(const std::string& data_dir) {
  server::Config config;
  config.data_dir = data_dir;
  return server::DataPaths::Of(config);
}

TEST(RecordReplacedMemberDirTest, RecordsOnlyTheReplacementOfOpenData) {
  for (const bool has_data : {false, true}) {
    const TempDir dir;
    const server::DataPaths paths = PathsIn(dir / "data");
    std::filesystem::create_directories(paths.wal);
    server::MemberDirectories directories(paths);
    const std::string path =
        has_data ? paths.wal + "/0000000000000000-0000000000000000.wal" : paths.member + "/LOCK";
    const auto file = directories.env().Open(path, OpenMode::kCreate);
    ASSERT_OK(file.status());
    std::filesystem::remove_all(paths.member);
    std::filesystem::create_directory(paths.member);
    ASSERT_TRUE(directories.IsMemberDirRecreated());
    EXPECT_EQ(RecordReplacedMemberDir(directories, MemberId(1), /*expect_rollback=*/true),
              has_data);
    EXPECT_EQ(PosixEnv().Exists(paths.data + "/stale-copy"), has_data);
  }
}

TEST(RecordReplacedMemberDirTest, ByDefaultRecordsOnlyAProvenCopy) {
  const TempDir dir;
  server::DataPaths paths = PathsIn(dir / "data");
  paths.wal = dir / "wal";
  const auto replace_wal = [&](Env& env, MemberId owner, Term term) {
    std::filesystem::remove_all(paths.wal);
    auto log = wal::Wal::Create(env, paths.wal, {.node = owner, .cluster = ClusterId(7)}).value();
    EXPECT_OK(log->Save({.term = term}, {}));
    return log;
  };
  const MemberId self(1);
  server::MemberDirectories directories(paths);
  const auto record = [&] {
    return RecordReplacedMemberDir(directories, self, /*expect_rollback=*/false);
  };
  ASSERT_OK(directories.env().CreateDirs(paths.member));
  const auto own = replace_wal(directories.env(), self, Term(2));
  std::filesystem::remove_all(paths.member);
  std::filesystem::create_directory(paths.member);
  EXPECT_FALSE(record()) << "the WAL still has every write";
  replace_wal(PosixEnv(), self, Term(1));
  EXPECT_FALSE(record()) << "this is a restore";
  replace_wal(PosixEnv(), MemberId(2), Term(2));
  EXPECT_FALSE(record()) << "this is another member";
  replace_wal(PosixEnv(), self, Term(2));
  EXPECT_TRUE(record());
  EXPECT_THAT(PosixEnv().List(paths.data).value(), ElementsAre("member", "proxy", "stale-copy"));
}

// kvorum wrote the fixture when it converted a member of etcd 3.6. The member's data is omitted.
TEST(GenerationFormatTest, ReadsFormat1) {
  const TempDir dir;
  const server::DataPaths paths = PathsIn(dir / "data");
  std::filesystem::copy(KVORUM_SOURCE_DIR "/tests/e2e/formats/generation-1", paths.data,
                        std::filesystem::copy_options::recursive);
  const std::string upgrade = "upgrade-1-8e9e05c52164694d";
  const MemberId member(0x8e9e05c52164694d);
  Env& env = PosixEnv();
  EXPECT_THAT(server::ListStaleCopyFiles(env, paths.data).value(), ElementsAre(upgrade, "proxy"));
  EXPECT_EQ(server::FindStaleCopyEvidence(env, paths, member).value(), std::nullopt);
  ASSERT_OK(env.RemoveFile(paths.member + "/GENERATION"));
  EXPECT_EQ(server::FindStaleCopyEvidence(env, paths, member).value(),
            JoinPath(paths.data, upgrade));
}

}  // namespace
}  // namespace kvorum
