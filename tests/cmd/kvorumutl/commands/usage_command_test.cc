#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cmd/kvorumutl/database/file_lock.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

using ::testing::HasSubstr;

class UsageCommandTest : public ToolTest {
 protected:
  // The command locks the file, which must therefore be real.
  Env& disk() override { return PosixEnv(); }
  void Save(const mvcc::boltfile::Rows& rows) {
    Buckets buckets = SmallDatabase();
    buckets["key"] = rows;
    ASSERT_OK(disk().WriteFile(path_, WithSum(*WriteImage(buckets))));
  }

  TempDir dir_;
  const std::string path_ = dir_.path() + "/db";
};

TEST_F(UsageCommandTest, PrintsPrefixesAndKeys) {
  Save({KeyRow(2, "/a/1"), KeyRow(3, "/a/2"), KeyRow(4, "/a/2", true), KeyRow(5, "/b/1"),
        KeyRow(6, "flat")});
  EXPECT_EQ(RunOurs({"usage", path_, "--limit=1", "--top-keys=1"}), 0) << err();
  EXPECT_THAT(
      out(),
      HasSubstr(
          "│ (all keys)                         │    3 │ 156 B │    92 B │ 248 B │ 100.0% │\n"
          "│   /a/                              │    1 │  52 B │    92 B │ 144 B │  58.1% │\n"
          "│   (other keys, with 1 more prefix) │    2 │ 104 B │     0 B │ 104 B │  41.9% │\n"));
  EXPECT_THAT(out(), HasSubstr("│ /a/2         │         2 │ deleted │    92 B │"));
  EXPECT_THAT(out(), HasSubstr("Revision 6, never compacted."));
}

TEST_F(UsageCommandTest, EscapesKeys) {
  Save({KeyRow(2, "\x1b[2J\xff\"\n/k")});
  EXPECT_EQ(RunOurs({"usage", path_}), 0);
  EXPECT_THAT(out(), HasSubstr(R"(\x1b[2J\xff"\n/k)"));
  EXPECT_EQ(out().find_first_of("\x1b\xff"), std::string::npos);
  EXPECT_EQ(RunOurs({"usage", path_, "-w", "json"}), 0);
  EXPECT_THAT(out(), HasSubstr(R"("key":"G1sySv8iCi9r","keyText":"\\x1b[2J\\xff\"\\n/k")"));
}

TEST_F(UsageCommandTest, RejectsBadArguments) {
  Save({});
  EXPECT_EQ(RunOurs({"usage", path_}), 0);
  for (const char* flag : {"--depth=0", "--depth=17", "--limit=0", "--separator=", "surplus"}) {
    EXPECT_EQ(RunOurs({"usage", path_, "/a/", flag}), cli::kExitBadArgs) << flag;
  }
  EXPECT_EQ(RunOurs({"usage"}), cli::kExitBadArgs);
  EXPECT_EQ(RunOurs({"usage", path_, "-w", "fields"}), cli::kExitBadFeature);
  EXPECT_EQ(RunOurs({"usage", path_ + ".missing"}), cli::kExitError);
}

TEST_F(UsageCommandTest, SuggestsASnapshotForADirectoryOrALockedFile) {
  EXPECT_EQ(RunOurs({"usage", dir_.path()}), cli::kExitError);
  EXPECT_THAT(err(), HasSubstr("is a directory; use a file from `etcdctl snapshot save FILE`"));
  Save({});
  const auto lock = FileLock::Take(path_, FileLock::Kind::kExclusive, Duration(1));
  ASSERT_OK(lock.status());
  EXPECT_EQ(RunOurs({"usage", path_, "--timeout=1ms"}), cli::kExitError);
  EXPECT_THAT(err(), HasSubstr(path_ + " is locked by another process"));
}

TEST_F(UsageCommandTest, RejectsDamagedFiles) {
  std::string changed = WithSum(*WriteImage(SmallDatabase()));
  changed[changed.find("value")] = 'V';
  for (const std::string& image :
       {changed, changed.substr(0, 8192), std::string(), *WriteImage({{"other", {}}}),
        *WriteImage({{"key", {{"no revision", "x"}}}})}) {
    ASSERT_OK(disk().WriteFile(path_, image));
    EXPECT_EQ(RunOurs({"usage", path_}), cli::kExitError);
    EXPECT_EQ(out(), "");
  }
}

}  // namespace
}  // namespace kvorum::utl
