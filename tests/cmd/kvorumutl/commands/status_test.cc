#include "cmd/kvorumutl/commands/status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

using ::testing::StartsWith;

class StatusTest : public ToolTest {
 protected:
  // Locks are taken on the file itself.
  Env& disk() override { return PosixEnv(); }
  static StatusOr<DatabaseStatus> Read(const std::string& image) {
    mvcc::boltfile::StringFile file(image);
    return ReadDatabaseStatus(file);
  }
  std::string Save(const std::string& bytes) {
    CHECK_OK(PosixEnv().WriteFile(dir_ / "db", bytes));
    return dir_ / "db";
  }

  TempDir dir_;
};

TEST_F(StatusTest, HashesEveryRecordAndCountsLiveKeys) {
  const Buckets buckets = SmallDatabase();
  uint32_t hash = 0;
  for (const auto& [name, rows] : buckets) {
    hash = Crc32c(hash, name);
    for (const auto& [key, value] : rows) hash = Crc32c(Crc32c(hash, key), value);
  }
  const std::string image = *WriteImage(buckets);
  ASSERT_OK_AND_ASSIGN(const DatabaseStatus status, Read(WithSum(image)));
  EXPECT_EQ(status.hash, hash);
  EXPECT_EQ(status.revision, 4);
  EXPECT_EQ(status.total_keys, 1u);
  EXPECT_EQ(status.total_bytes, image.size());
  EXPECT_EQ(status.version, "3.7.0");
}

TEST_F(StatusTest, AnEmptyStoreAndAnOldOneHaveAStatus) {
  ASSERT_OK_AND_ASSIGN(const DatabaseStatus empty, Read(*WriteImage({{"key", {}}, {"meta", {}}})));
  EXPECT_EQ(empty.revision, 0);
  EXPECT_EQ(empty.total_keys, 0u);
  EXPECT_EQ(empty.version, "");
  ASSERT_OK_AND_ASSIGN(const DatabaseStatus bare, Read(*WriteImage({})));
  EXPECT_EQ(bare.hash, 0u);
}

TEST_F(StatusTest, ReportsCorruption) {
  std::string image = *WriteImage(SmallDatabase());
  EXPECT_EQ(Read("").status().message(), "invalid database");
  EXPECT_EQ(Read(std::string(9000, 'x')).status().message(), "invalid database");
  EXPECT_CODE(kDataLoss, Read(image.substr(0, image.size() - 1)));
  image[3 * mvcc::boltfile::kPageBytes] ^= 1;
  EXPECT_EQ(Read(image).status().message().substr(0, 57),
            "snapshot file integrity check failed. 1 errors found.\nroo");
  Buckets buckets = SmallDatabase();
  buckets["key"]["no revision"] = "";
  EXPECT_EQ(Read(*WriteImage(buckets)).status().message(),
            "error during bucket key iteration, name: \"key\" err: cannot parse revision key: "
            "\"no revision\" err: invalid revision");
}

TEST_F(StatusTest, CommandPrintsTheStatus) {
  const std::string image = *WriteImage(SmallDatabase());
  const std::string path = Save(WithSum(image));
  EXPECT_EQ(Run("snapshot status -w json " + path), 0);
  EXPECT_EQ(out(), "{\"hash\":" + std::to_string(Read(image)->hash) +
                       ",\"revision\":4,\"totalKey\":1,\"totalSize\":" +
                       std::to_string(image.size()) + ",\"version\":\"3.7.0\"}\n");
  EXPECT_EQ(Run("snapshot status -w protobuf " + path), 4);
  EXPECT_EQ(err(), "Error: protobuf not supported as output format\n");
}

TEST_F(StatusTest, RejectsBitFlipsAnywhereInABackup) {
  const std::string backup = WithSum(*WriteImage(SmallDatabase()));
  ASSERT_EQ(Run("snapshot status " + Save(backup)), 0);
  EXPECT_EQ(err(), "");
  for (size_t from_end = 1; from_end <= backup.size(); from_end += 499) {
    std::string damaged = backup;
    damaged[backup.size() - from_end] ^= 4;
    EXPECT_EQ(Run("snapshot status " + Save(damaged)), 1) << from_end;
    EXPECT_EQ(out(), "");
  }
  std::string damaged = backup;
  damaged[backup.find("value")] = 'V';
  EXPECT_EQ(Run("snapshot status " + Save(damaged)), 1);
  EXPECT_THAT(err(), StartsWith("Error: expected sha256 ["));
}

TEST_F(StatusTest, RejectsAPartialHashAndTrailingData) {
  const std::string backup = WithSum(*WriteImage(SmallDatabase()));
  for (const std::string& damaged :
       {backup.substr(0, backup.size() - 1), backup.substr(0, backup.size() - 31), backup + "\n"}) {
    EXPECT_EQ(Run("snapshot status " + Save(damaged)), 1);
    EXPECT_THAT(err(), ::testing::HasSubstr("is truncated or has trailing data"));
  }
}

TEST_F(StatusTest, AMissingHashIsAWarningUnlessItIsRequired) {
  const std::string image = *WriteImage(SmallDatabase());
  ASSERT_EQ(RunOurs({"snapshot", "status", "--require-hash", Save(WithSum(image))}), 0) << err();
  const std::string expected = out();
  EXPECT_EQ(RunOurs({"snapshot", "status", Save(image)}), 0);
  EXPECT_EQ(out(), expected);
  EXPECT_THAT(err(), StartsWith("Warning: snapshot missing hash: "));
  EXPECT_EQ(RunOurs({"snapshot", "status", "--require-hash", Save(image)}), 1);
  EXPECT_EQ(out(), "");
  EXPECT_THAT(err(), StartsWith("Error: snapshot missing hash: "));
}

TEST_F(StatusTest, ReportsAMissingFileBeforeAnInvalidFormat) {
  EXPECT_EQ(Run("snapshot status -w bad /nosuch"), 1);
  EXPECT_EQ(err(), "Error: stat /nosuch: no such file or directory\n");
  EXPECT_EQ(Run("snapshot status -w bad " + Save("x")), 4);
  EXPECT_EQ(err(), "Error: unsupported output format\n");
  EXPECT_EQ(Run("snapshot status " + Save("x")), 1);
  EXPECT_EQ(err(), "Error: invalid database\n");
}

}  // namespace
}  // namespace kvorum::utl
