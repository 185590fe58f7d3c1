#include "base/log/log_rotation.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/files/env.h"
#include "base/log/log_backups.h"
#include "tests/base/log/log_output.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::log {
namespace {

using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

constexpr Duration kDay = std::chrono::hours(24);

class LogRotationTest : public ::testing::Test {
 protected:
  // Opens a new sink, after waiting for the previous one to finish its background work.
  void Open(const Rotation& rotation) {
    sink_.reset();
    sink_ = *OpenRotatingOutput(path_, rotation, clock_);
    UseBarePayloads(*sink_);
  }
  void Write(const std::string& text) { LogPayload(*sink_, text); }
  std::string Read(const std::string& name) { return *PosixEnv().ReadFile(dir_ / name); }
  std::vector<std::string> Names() { return *PosixEnv().List(dir_.path()); }
  void Make(const std::string& name, const std::string& text = "old\n") {
    ASSERT_OK(PosixEnv().WriteFile(dir_ / name, text));
  }

  const TempDir dir_;
  const std::string path_ = dir_ / "etcd.log";
  ManualClock clock_;  // 2024-01-01T00:00:00Z
  std::unique_ptr<Output> sink_;
};

TEST_F(LogRotationTest, RotatesAFullFile) {
  Open({.file_bytes_max = 10});
  Write("12345\n");
  Write("789\n");
  EXPECT_THAT(Names(), ElementsAre("etcd.log"));
  Write("next\n");
  EXPECT_THAT(Names(), ElementsAre("etcd-2024-01-01T00-00-00.000.log", "etcd.log"));
  EXPECT_EQ(Read("etcd-2024-01-01T00-00-00.000.log"), "12345\n789\n");
  EXPECT_EQ(Read("etcd.log"), "next\n");
}

TEST_F(LogRotationTest, SimultaneousRotationsKeepBothBackups) {
  Open({.file_bytes_max = 1});
  for (const char* line : {"a\n", "b\n", "c\n"}) Write(line);
  EXPECT_THAT(Names(), ElementsAre("etcd-2024-01-01T00-00-00.000.log",
                                   "etcd-2024-01-01T00-00-00.001.log", "etcd.log"));
  EXPECT_EQ(Read("etcd-2024-01-01T00-00-00.001.log"), "b\n");
}

TEST_F(LogRotationTest, AppendsToAnExistingFile) {
  Make("etcd.log", "12345\n");
  ASSERT_EQ(chmod(path_.c_str(), 0640), 0);
  Open({.file_bytes_max = 10});
  Write("789\n");
  Write("next\n");
  EXPECT_EQ(Read("etcd-2024-01-01T00-00-00.000.log"), "12345\n789\n");
  struct stat info = {};
  ASSERT_EQ(stat(path_.c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0640u);
}

TEST_F(LogRotationTest, KeepsOnlyTheNewestBackups) {
  for (const char* name : {"etcd-2023-12-01T00-00-00.000.log", "etcd-2023-12-02T00-00-00.000.log",
                           "etcd-2023-12-03T00-00-00.000.log.gz",
                           "etcd-2023-12-03T00-00-00.000.log", "etcd-2023-12-04T00-00-00.000.log",
                           "etcd-first.log", "other-2023-12-01T00-00-00.000.log"}) {
    Make(name);
  }
  EXPECT_OK(PruneBackups(path_, {.backups_max = 2}, clock_.WallNow()));
  EXPECT_THAT(Names(), UnorderedElementsAre("etcd-2023-12-03T00-00-00.000.log.gz",
                                            "etcd-2023-12-03T00-00-00.000.log",
                                            "etcd-2023-12-04T00-00-00.000.log", "etcd-first.log",
                                            "other-2023-12-01T00-00-00.000.log"));
}

TEST_F(LogRotationTest, DeletesExpiredBackups) {
  Open({.file_bytes_max = 1, .age_days_max = 2});
  Write("a\n");
  Write("b\n");
  clock_.Advance(2 * kDay);
  Open({.file_bytes_max = 1, .age_days_max = 2});
  sink_.reset();
  EXPECT_EQ(Names().size(), 2u);
  clock_.Advance(kDay);
  Open({.file_bytes_max = 1, .age_days_max = 2});
  sink_.reset();
  EXPECT_THAT(Names(), ElementsAre("etcd.log"));
}

TEST_F(LogRotationTest, BackupsAreCompressed) {
  const std::string text(200000, 'x');
  Open({.file_bytes_max = 1, .compress = true});
  Write(text + "\n");
  Write("b\n");
  sink_.reset();
  const std::string backup = "etcd-2024-01-01T00-00-00.000.log.gz";
  EXPECT_THAT(Names(), ElementsAre(backup, "etcd.log"));
  std::string read(text.size() + 2, '\0');
  const gzFile file = gzopen((dir_ / backup).c_str(), "rb");
  ASSERT_NE(file, nullptr);
  read.resize(static_cast<size_t>(gzread(file, read.data(), static_cast<unsigned>(read.size()))));
  gzclose(file);
  EXPECT_EQ(read, text + "\n");
}

TEST_F(LogRotationTest, KeepsWritingIfRotationFails) {
  // The name is too long to add a timestamp.
  const std::string name(250, 'x');
  sink_ = *OpenRotatingOutput(dir_ / name, {.file_bytes_max = 2}, clock_);
  UseBarePayloads(*sink_);
  for (const char* line : {"a\n", "b\n", "c\n"}) Write(line);
  sink_.reset();
  EXPECT_THAT(Names(), ElementsAre(name));
  EXPECT_EQ(Read(name), "a\nb\nc\n");
}

// Otherwise /dev/null would be renamed after 100 MB.
TEST_F(LogRotationTest, RotatesOnlyRegularFiles) {
  ASSERT_EQ(mkfifo(path_.c_str(), 0600), 0);
  const int reader = open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  ASSERT_GE(reader, 0);
  Open({.file_bytes_max = 1});
  Write("a\n");
  Write("b\n");
  char text[8] = {};
  EXPECT_EQ(read(reader, text, sizeof(text)), 4);
  EXPECT_STREQ(text, "a\nb\n");
  close(reader);
  EXPECT_THAT(Names(), ElementsAre("etcd.log"));
}

TEST_F(LogRotationTest, SimilarNamesAreNotBackups) {
  for (const char* name :
       {"etcd-infinite-past.log", "etcd-2020-1-1T0-0-0.log", "etcd- 2020-01-01T00-00-00.000.log"}) {
    Make(name);
  }
  EXPECT_OK(PruneBackups(path_, {.age_days_max = 1}, clock_.WallNow()));
  EXPECT_EQ(Names().size(), 3u);
}

TEST_F(LogRotationTest, CompressionDoesNotWriteThroughASymlink) {
  const std::string backup = "etcd-2023-12-01T00-00-00.000.log";
  Make(backup);
  Make("other", "precious");
  ASSERT_EQ(symlink("other", (dir_ / (backup + ".gz")).c_str()), 0);
  EXPECT_OK(PruneBackups(path_, {.compress = true}, clock_.WallNow()));
  EXPECT_EQ(Read("other"), "precious");
  EXPECT_THAT(Names(), ElementsAre(backup + ".gz", "other"));
}

}  // namespace
}  // namespace kvorum::log
