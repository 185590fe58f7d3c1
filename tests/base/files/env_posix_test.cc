// Tests behavior specific to the real file system: modes, block allocation, links and errors.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/strings.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

struct stat StatOf(const std::string& path) {
  struct stat info = {};
  EXPECT_EQ(stat(path.c_str(), &info), 0) << path;
  return info;
}

TEST(PosixEnvTest, FilesAndDirectoriesAreOwnerOnlyByDefault) {
  const TempDir dir;
  Env& env = PosixEnv();
  ASSERT_OK(env.WriteFile(dir / "f", ""));
  ASSERT_OK(env.WriteFile(dir / "readable", "", 0640));
  ASSERT_OK(env.CreateDirs(dir / "a/b"));
  const mode_t mask = umask(0);
  umask(mask);
  EXPECT_EQ(StatOf(dir / "f").st_mode & 0777, 0600u);
  EXPECT_EQ(StatOf(dir / "readable").st_mode & 0777, 0640u & ~mask);
  EXPECT_EQ(StatOf(dir / "a").st_mode & 0777, 0700u);
  EXPECT_EQ(StatOf(dir / "a/b").st_mode & 0777, 0700u);
}

TEST(PosixEnvTest, PreallocateReservesBlocks) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto file, PosixEnv().Open(dir / "f", OpenMode::kCreate));
  ASSERT_OK(file->Preallocate(1 << 20));
  const struct stat info = StatOf(dir / "f");
  EXPECT_EQ(info.st_size, 1 << 20);
  // 512-byte blocks. A file system that cannot reserve falls back to a hole, which is fine too.
  if (info.st_blocks != 0) {
    EXPECT_GE(info.st_blocks, (1 << 20) / 512);
  }
}

TEST(PosixEnvTest, TryReadAtReturnsAllOrNothingUntilTheDataIsCached) {
  const TempDir dir;
  const std::string bytes = std::string(100'000, 'a') + std::string(100'000, 'b');
  ASSERT_OK(PosixEnv().WriteFile(dir / "file", bytes));
  const int fd = open((dir / "file").c_str(), O_RDONLY);
  EXPECT_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
  close(fd);
  const auto file = PosixEnv().Open(dir / "file", OpenMode::kRead).value();
  std::string read(20'000, '\0');
  const TimePoint end = SystemClock().Now() + std::chrono::seconds(30);
  std::optional<size_t> got;
  while (!got && SystemClock().Now() < end) got = file->TryReadAt(90'000, read).value();
  EXPECT_EQ(got, read.size());
  EXPECT_EQ(read, bytes.substr(90'000, read.size()));
}

TEST(PosixEnvTest, FullDiskIsResourceExhausted) {
  if (access("/dev/full", W_OK) != 0) GTEST_SKIP() << "no /dev/full here";
  ASSERT_OK_AND_ASSIGN(const auto file, PosixEnv().Open("/dev/full", OpenMode::kReadWrite));
  const std::vector<std::string_view> chunks = {"x", "y"};
  EXPECT_EQ(file->WriteAt(0, "x"),
            absl::ResourceExhaustedError("write /dev/full: No space left on device"));
  EXPECT_CODE(kResourceExhausted, file->WriteAt(0, chunks));
}

// Like ramfs, and tmpfs with size=0, procfs reports zero total and zero free blocks.
TEST(PosixEnvTest, AFileSystemWithoutBlockCountsIsNotFull) {
  EXPECT_EQ(PosixEnv().FreeBytes("/proc").value(), Env::kUnlimitedBytes);
}

// A write that is smaller than any sector stands in for a 4 KiB write to 16 KiB sectors.
TEST(PosixEnvTest, ARejectedDirectWriteFallsBackToThePageCache) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto file, PosixEnv().Open(dir / "f", OpenMode::kCreate));
  ASSERT_OK(file->Preallocate(1 << 20));
  if (!file->BypassCache()) GTEST_SKIP() << "no direct I/O in the temporary directory";
  ASSERT_OK(file->WriteAt(1, "abc"));
  EXPECT_EQ(PosixEnv().ReadFile(dir / "f").value().substr(1, 3), "abc");
}

TEST(PosixEnvTest, ASparseFileReservesNothing) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto file, PosixEnv().Open(dir / "f", OpenMode::kCreate));
  ASSERT_OK(file->Truncate(1 << 20));
  EXPECT_EQ(file->GetReservation(), Reservation::kNone);
}

TEST(PosixEnvTest, StatFollowsSymbolicLinks) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().WriteFile(dir / "f", "abc"));
  ASSERT_EQ(symlink("f", (dir / "link").c_str()), 0);
  EXPECT_EQ(PosixEnv().Stat(dir / "link")->size, 3u);
}

TEST(PosixEnvTest, DescriptorsDoNotLeakIntoChildren) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto file, PosixEnv().Open(dir / "f", OpenMode::kCreate));
  // The child sees in /proc what it inherited.
  const std::string command = StrCat("ls -l /proc/self/fd | grep -q ", dir / "f");
  EXPECT_NE(std::system(command.c_str()), 0);
}

TEST(TempDirTest, IsRemovedWithItsContents) {
  std::string path;
  {
    const TempDir dir;
    path = dir.path();
    ASSERT_OK(PosixEnv().CreateDirs(dir / "a/b"));
    ASSERT_OK(PosixEnv().WriteFile(dir / "a/b/f", "x"));
  }
  EXPECT_FALSE(PosixEnv().Exists(path));
}

TEST(PosixEnvTest, RemoveAllRemovesSymlinksAndKeepsTheirTargets) {
  const TempDir dir;
  Env& env = PosixEnv();
  ASSERT_OK(env.CreateDirs(dir / "outside"));
  ASSERT_OK(env.WriteFile(dir / "outside/f", "precious"));
  ASSERT_OK(env.CreateDirs(dir / "tree/sub"));
  for (const auto& [link, target] : {std::pair{"top", "outside"},
                                     {"tree/sub/directory", "outside"},
                                     {"tree/file", "outside/f"},
                                     {"tree/dangling", "missing"},
                                     {"tree/loop", "tree/loop"}}) {
    ASSERT_EQ(symlink((dir / target).c_str(), (dir / link).c_str()), 0);
  }
  EXPECT_OK(env.RemoveAll(dir / "tree"));
  EXPECT_OK(env.RemoveAll(dir / "top/"));
  EXPECT_EQ(*env.List(dir.path()), std::vector<std::string>{"outside"});
  EXPECT_EQ(env.ReadFile(dir / "outside/f").value_or(""), "precious");
}

TEST(PosixEnvTest, TruncatingOpenReplacesASymlinkAndKeepsItsTarget) {
  const TempDir dir;
  Env& env = PosixEnv();
  ASSERT_OK(env.WriteFile(dir / "target", "precious"));
  ASSERT_EQ(symlink("target", (dir / "link").c_str()), 0);
  ASSERT_EQ(symlink("missing", (dir / "dangling").c_str()), 0);
  ASSERT_OK(env.WriteFile(dir / "link", "new"));
  ASSERT_OK(env.WriteFile(dir / "dangling", "new"));
  EXPECT_EQ(*env.ReadFile(dir / "target"), "precious");
  EXPECT_EQ(*env.ReadFile(dir / "link"), "new");
  EXPECT_FALSE(env.Exists(dir / "missing"));
}

}  // namespace
}  // namespace kvorum
