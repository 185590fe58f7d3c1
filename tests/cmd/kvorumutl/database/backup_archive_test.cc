#include "cmd/kvorumutl/database/backup_archive.h"

#include <absl/strings/str_format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "base/strings.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class BackupArchiveTest : public ToolTest {
 protected:
  BackupArchiveTest() { CHECK_OK(PosixEnv().WriteFile(dir_ / "a.db", snapshot_)); }
  Env& disk() override { return PosixEnv(); }

  // Returns the output of a shell command that runs beside a.db.
  std::string Output(const std::string& command) {
    const TempDir out;
    const std::string line = StrCat("cd '", dir_.path(), "' && ", command, " >'", out / "o", "'");
    CHECK_EQ(std::system(line.c_str()), 0) << line;
    return *PosixEnv().ReadFile(out / "o");
  }
  std::string Gzip(const std::string& bytes) {
    CHECK_OK(PosixEnv().WriteFile(dir_ / "plain", bytes));
    return Output("gzip -c plain");
  }
  // Returns a tar file of a.db whose header has this 12-byte size field.
  std::string TarWithSize(const std::string& field) {
    std::string tar = Output("tar -cf - a.db");
    tar.replace(124, 12, field).replace(148, 8, 8, ' ');
    int sum = 0;
    for (const char byte : tar.substr(0, 512)) sum += static_cast<uint8_t>(byte);
    return tar.replace(148, 6, absl::StrFormat("%06o", sum));
  }
  StatusOr<std::string> Extract(const std::string& archive) {
    cli::CommandContext in_memory = context();
    in_memory.env = &env_;
    ASSIGN_OR_RETURN(const auto file,
                     ExtractIfArchive(std::make_unique<mvcc::boltfile::StringFile>(archive),
                                      "b.tar.gz", "/", in_memory));
    EXPECT_THAT(*env_.List("/"), ElementsAre());
    std::string contents(*file->Size(), '\0');
    RETURN_IF_ERROR(file->ReadAt(0, contents).status());
    return contents;
  }
  std::string ErrorOf(const std::string& archive) { return Extract(archive).status().ToString(); }

  const TempDir dir_;
  const std::string snapshot_ = WithSum(*WriteImage(SmallDatabase()));
};

TEST_F(BackupArchiveTest, CommandsTreatTheArchiveLikeItsSnapshot) {
  const std::string archive = dir_ / "b.tar.gz";
  ASSERT_OK(PosixEnv().WriteFile(archive, Output("tar -czf - a.db")));
  for (const std::string command : {"snapshot status ", "hashkv "}) {
    ASSERT_EQ(Run(command + (dir_ / "a.db")), 0);
    const std::string expected = out();
    EXPECT_EQ(Run(command + archive), 0) << err();
    EXPECT_EQ(out(), expected);
  }
  ASSERT_EQ(Run("snapshot restore " + archive + " --data-dir " + (dir_ / "new/data")), 0) << err();
  EXPECT_EQ(ReadImage(*PosixEnv().ReadFile(dir_ / "new/data/member/snap/db"))->at("key"),
            SmallDatabase().at("key"));
  EXPECT_THAT(*PosixEnv().List(dir_.path()), ElementsAre("a.db", "b.tar.gz", "new"));
}

TEST_F(BackupArchiveTest, TheHashInsideTheArchiveIsChecked) {
  ASSERT_OK(PosixEnv().WriteFile(dir_ / "a.db", *WriteImage(SmallDatabase()) + std::string(32, 1)));
  const std::string archive = dir_ / "b.tar.gz";
  ASSERT_OK(PosixEnv().WriteFile(archive, Output("tar -czf - a.db")));
  for (const std::string& command :
       {std::string("snapshot status "), "snapshot restore --data-dir " + (dir_ / "data ")}) {
    EXPECT_EQ(Run(command + archive), 1);
    EXPECT_THAT(err(), HasSubstr("Error: expected sha256"));
  }
}

TEST_F(BackupArchiveTest, ReadsEveryTarFormatAndIgnoresNames) {
  const std::string long_name = "--transform s,^,../../" + std::string(120, 'n') + ", -P";
  for (const std::string& options : {std::string("--format=ustar"), std::string("--format=posix"),
                                     std::string("--format=v7"), long_name}) {
    EXPECT_EQ(Extract(Output("tar -czf - " + options + " a.db")).value_or(""), snapshot_)
        << options;
  }
  const std::string base256 = std::string("\x80\0\0\0", 4) + BigEndian(snapshot_.size());
  EXPECT_EQ(Extract(Gzip(TarWithSize(base256))).value_or(""), snapshot_);
}

TEST_F(BackupArchiveTest, ReadsASnapshotOfManyChunks) {
  const std::string large = Output("head -c 1000001 /dev/urandom | tee a.db");
  EXPECT_TRUE(Extract(Output("tar -czf - a.db")).value_or("") == large);
}

TEST_F(BackupArchiveTest, DamageNeverChangesTheSnapshotUnnoticed) {
  const std::string archive = Output("tar -czf - a.db");
  for (size_t at = 2; at < archive.size(); ++at) {
    EXPECT_THAT(ErrorOf(archive.substr(0, at)), HasSubstr("b.tar.gz: the archive is damaged"));
    std::string damaged = archive;
    damaged[at] ^= 16;
    // Some bits, such as those of the timestamp, have no effect.
    EXPECT_EQ(Extract(damaged).value_or(snapshot_), snapshot_) << at;
  }
  EXPECT_THAT(ErrorOf(archive + "x"), HasSubstr("data follows the gzip stream"));
  EXPECT_THAT(ErrorOf(Gzip(TarWithSize("000007777777"))), HasSubstr("shorter than its tar header"));
}

TEST_F(BackupArchiveTest, RejectsOtherArchives) {
  EXPECT_THAT(ErrorOf(Gzip(snapshot_)), HasSubstr("no valid tar header"));
  EXPECT_THAT(ErrorOf(Output("tar -czf - -T /dev/null")), HasSubstr("does not begin with a file"));
  EXPECT_THAT(ErrorOf(Output("tar -czf - a.db plain")), HasSubstr("more than one file"));
  EXPECT_THAT(ErrorOf(Output("ln -s a.db link && tar -czf - link")),
              HasSubstr("not a regular file"));
}

TEST_F(BackupArchiveTest, ChecksDiskSpaceBeforeExtracting) {
  env_.SetFreeBytes(snapshot_.size() - 1);
  EXPECT_CODE(kResourceExhausted, Extract(Output("tar -czf - a.db")));
  EXPECT_EQ(env_.Calls(FaultEnv::Op::kWrite), 0);
}

}  // namespace
}  // namespace kvorum::utl
