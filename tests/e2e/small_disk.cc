#include "tests/e2e/small_disk.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

bool EnterPrivateMountNamespace() {
  static const bool entered =
      unshare(CLONE_NEWNS) == 0 && mount("", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
  return entered;
}

// Runs a tool through env(1), so that a missing one is an exit code.
CommandResult RunDiskTool(std::vector<std::string> argv) {
  argv.insert(argv.begin(), {"env", "PATH=/usr/sbin:/sbin:/usr/bin:/bin"});
  return RunCommand(argv);
}

}  // namespace

SmallDisk::SmallDisk(std::string path, uint64_t bytes, const std::string& type)
    : path_(std::move(path)) {
  mkdir(path_.c_str(), 0700);
  const std::string size = "mode=0700,size=" + std::to_string(bytes);
  mounted_ = EnterPrivateMountNamespace() &&
             mount(type.c_str(), path_.c_str(), type.c_str(), 0, size.c_str()) == 0;
}

SmallDisk::SmallDisk(std::string path, const Image& image) : path_(std::move(path)) {
  if (!EnterPrivateMountNamespace()) return;
  mkdir(path_.c_str(), 0700);
  const std::string file = path_ + ".img";
  std::ofstream{file}.close();
  std::filesystem::resize_file(file, image.bytes);
  const CommandResult attached = RunDiskTool(
      {"losetup", "--find", "--show", "--sector-size=" + std::to_string(image.sector_bytes), file});
  if (attached.exit_code != 0) return;
  const std::string device = attached.out.substr(0, attached.out.find('\n'));
  std::vector<std::string> mkfs = {"mkfs." + image.type, "-q"};
  mkfs.insert(mkfs.end(), image.mkfs_args.begin(), image.mkfs_args.end());
  mkfs.push_back(device);
  mounted_ = RunDiskTool(mkfs).exit_code == 0 &&
             mount(device.c_str(), path_.c_str(), image.type.c_str(), 0, nullptr) == 0;
  // The kernel defers this until the file system is unmounted, also if the test crashes.
  EXPECT_EQ(RunDiskTool({"losetup", "--detach", device}).exit_code, 0);
}

SmallDisk::~SmallDisk() {
  if (!mounted_) return;
  EXPECT_EQ(umount2(path_.c_str(), MNT_DETACH), 0);
}

uint64_t SmallDisk::FreeBytes() const {
  struct statvfs disk{};
  EXPECT_EQ(statvfs(path_.c_str(), &disk), 0);
  return disk.f_bavail * disk.f_frsize;
}

void SmallDisk::LeaveFree(uint64_t bytes) {
  Clear();
  const int file = open(Ballast().c_str(), O_CREAT | O_WRONLY, 0600);
  ASSERT_GE(file, 0);
  // Retries, because other processes may use space in between.
  int error = ENOSPC;
  for (int i = 0; i < 10 && error == ENOSPC; ++i) {
    const uint64_t free = FreeBytes();
    ASSERT_GE(free, bytes);
    error = posix_fallocate(file, 0, static_cast<off_t>(free - bytes));
  }
  EXPECT_EQ(error, 0);
  close(file);
}

void SmallDisk::Fill() {
  const int file = open(Ballast().c_str(), O_CREAT | O_WRONLY, 0600);
  ASSERT_GE(file, 0);
  off_t size = lseek(file, 0, SEEK_END);
  for (const off_t step : {64 << 20, 1 << 20}) {
    while (posix_fallocate(file, size, step) == 0) size += step;
  }
  // Writes fit into fragments that are too small for fallocate.
  lseek(file, 0, SEEK_END);
  const std::string block(4096, 'x');
  while (write(file, block.data(), block.size()) > 0) {
  }
  syncfs(file);
  close(file);
}

void SmallDisk::Clear() { unlink(Ballast().c_str()); }

}  // namespace kvorum::e2e
