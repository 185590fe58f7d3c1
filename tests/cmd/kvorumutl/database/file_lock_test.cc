#include "cmd/kvorumutl/database/file_lock.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <thread>

#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

constexpr Duration kAtOnce{1};

TEST(FileLockTest, ReadLocksAreSharedAndWriteLocksAreExclusive) {
  const TempDir dir;
  const std::string path = dir / "db";
  ASSERT_OK(PosixEnv().WriteFile(path, ""));
  {
    ASSERT_OK_AND_ASSIGN(const auto one, FileLock::Take(path, FileLock::Kind::kShared, kAtOnce));
    ASSERT_OK_AND_ASSIGN(const auto two, FileLock::Take(path, FileLock::Kind::kShared, kAtOnce));
    const auto writer = FileLock::Take(path, FileLock::Kind::kExclusive, kAtOnce);
    EXPECT_CODE(kDeadlineExceeded, writer);
    EXPECT_EQ(writer.status().message(), "timeout");
  }
  ASSERT_OK_AND_ASSIGN(const auto writer,
                       FileLock::Take(path, FileLock::Kind::kExclusive, Duration(0)));
  EXPECT_CODE(kDeadlineExceeded, FileLock::Take(path, FileLock::Kind::kShared, kAtOnce));
  EXPECT_CODE(kNotFound, FileLock::Take(dir / "none", FileLock::Kind::kShared, kAtOnce));
}

// Returns the number of this process's descriptors that refer to the file.
size_t Openings(const std::string& path) {
  size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code no_file;
    if (std::filesystem::equivalent(entry.path(), path, no_file)) ++count;
  }
  return count;
}

TEST(FileLockTest, WaiterLocksTheFileCurrentlyAtThePath) {
  const TempDir dir;
  const std::string path = dir / "db";
  ASSERT_OK(PosixEnv().WriteFile(path, "old"));
  ASSERT_OK_AND_ASSIGN(auto first, FileLock::Take(path, FileLock::Kind::kExclusive, Duration(0)));
  std::unique_ptr<FileLock> second;
  std::thread waiter(
      [&] { second = *FileLock::Take(path, FileLock::Kind::kExclusive, Duration(0)); });
  while (Openings(path) < 2) std::this_thread::yield();
  ASSERT_OK(PosixEnv().WriteFile(dir / "new", "new"));
  ASSERT_OK(PosixEnv().Rename(dir / "new", path));
  EXPECT_TRUE(first->unlinked());
  first.reset();
  waiter.join();
  EXPECT_FALSE(second->unlinked());
  EXPECT_CODE(kDeadlineExceeded, FileLock::Take(path, FileLock::Kind::kShared, kAtOnce));
}

}  // namespace
}  // namespace kvorum::utl
