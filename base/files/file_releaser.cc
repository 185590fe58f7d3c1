#include "base/files/file_releaser.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <thread>

#include "base/files/durable_dirs.h"
#include "base/start_thread.h"

namespace kvorum {
namespace {

constexpr Duration kReleaseStepInterval = std::chrono::milliseconds(20);
constexpr Duration kReaderPollInterval = std::chrono::milliseconds(250);

}  // namespace

struct FileReleaser::HeldFile {
  explicit HeldFile(int directory) : dir(directory) {}

  const OwnedFd dir;
  std::optional<OwnedFd> fd;
  uint64_t file_system = 0;
  bool removal_synced = false;
  std::atomic<uint64_t> pending_bytes = 0;  // 0 while the file has a reader.
};

FileReleaser::FileReleaser(Options options) : options_(std::move(options)) {
  signal(SIGIO, SIG_IGN);  // The kernel sends it if a process opens a file during our lease.
}

FileReleaser& FileReleaser::Default() {
  // A file needs two descriptors, and clients may use most of the process's limit.
  static auto* const releaser =
      new FileReleaser({.max_files = std::min(Options().max_files,
                                              static_cast<size_t>(sysconf(_SC_OPEN_MAX)) / 128)});
  return *releaser;
}

int FileReleaser::Unlink(const FileLocation& at, absl::FunctionRef<int()> unlink) {
  const std::shared_ptr<HeldFile> file = Hold(at);
  const int result = unlink();
  if (file == nullptr || !Inspect(*file)) return result;
  absl::MutexLock lock(&mutex_);
  // One hung file system must not keep the space of the others.
  if (files_.size() >= options_.max_files || SystemClock().Now() >= stalled_at_) return result;
  if (options_.threaded && !running_) {
    StatusOr<std::thread> thread = StartThread("file-release", [this] { Run(); });
    if (!thread.ok()) return result;
    thread->detach();
    running_ = true;
  }
  files_.push_back(file);
  return result;
}

std::shared_ptr<FileReleaser::HeldFile> FileReleaser::Hold(const FileLocation& at) const {
  struct stat info = {};
  if (at.error != 0 || fstatat(at.fd(), at.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0 ||
      !S_ISREG(info.st_mode) || info.st_nlink != 1 ||
      std::cmp_less_equal(info.st_size, kStepBytes)) {
    return nullptr;
  }
  const int dir = openat(at.fd(), ParentDir(at.name).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return nullptr;
  auto file = std::make_shared<HeldFile>(dir);
  // Elsewhere, a lease may miss readers, an open file may keep a hidden name (NFS, FUSE), opening
  // may copy the file (overlayfs), or blocks are freed in the background anyway (btrfs, ZFS).
  struct statfs kind = {};
  struct statvfs space = {};
  if (fstatfs(dir, &kind) != 0 ||
      (kind.f_type != EXT4_SUPER_MAGIC && kind.f_type != XFS_SUPER_MAGIC) ||
      fstatvfs(dir, &space) != 0 || !HasSpace(space)) {
    return nullptr;
  }
  const int fd = openat(at.fd(), at.name.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return nullptr;
  file->fd.emplace(fd);
  file->file_system = space.f_fsid;
  return file;
}

bool FileReleaser::HasSpace(const struct statvfs& file_system) const {
  return file_system.f_bavail * file_system.f_frsize >= options_.min_free_bytes &&
         file_system.f_favail > options_.max_files;
}

bool FileReleaser::Inspect(HeldFile& file) const {
  const int fd = file.fd->get();
  struct stat info = {};
  struct statvfs space = {};
  if (fstat(fd, &info) != 0 || info.st_nlink != 0) return false;
  if (fstatvfs(fd, &space) != 0 || !HasSpace(space)) return false;
  // The kernel grants a write lease only if the file has no other descriptor or mapping.
  if (fcntl(fd, F_SETLEASE, F_WRLCK) != 0) {
    file.pending_bytes = 0;
    return errno == EAGAIN;
  }
  file.pending_bytes = std::min<uint64_t>(info.st_size, info.st_blocks * S_BLKSIZE);
  return fcntl(fd, F_SETLEASE, F_UNLCK) == 0 && file.pending_bytes > 0;
}

// Otherwise a power loss could bring the name back, with a truncated file.
bool FileReleaser::SyncRemoval(const HeldFile& file) {
  struct stat info = {};
  if (fstat(file.dir.get(), &info) != 0) return false;
  {
    absl::MutexLock lock(&mutex_);
    syncing_ = {info.st_dev, info.st_ino};
  }
  const int error = options_.sync(file.dir.get()) == 0 ? 0 : errno;
  absl::MutexLock lock(&mutex_);
  if (error != 0) sync_errors_[syncing_] = error;
  return !sync_errors_.contains(std::exchange(syncing_, {}));
}

int FileReleaser::TakeSyncError(int dir) {
  struct stat info = {};
  if (fstat(dir, &info) != 0) return errno;
  const DirectoryId id(info.st_dev, info.st_ino);
  const auto settled = [&]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return syncing_ != id; };
  absl::MutexLock lock(&mutex_, absl::Condition(&settled));
  const auto error = sync_errors_.extract(id);
  return error ? error.mapped() : 0;
}

bool FileReleaser::Shrink(HeldFile& file, uint64_t bytes) {
  if (!std::exchange(file.removal_synced, true)) return SyncRemoval(file);
  // A cut within a folio of the page cache would zero its rest, which a pipe or a socket may still
  // hold after sendfile(2), although the sender has closed the file.
  const uint64_t rest = file.pending_bytes - std::min<uint64_t>(bytes, file.pending_bytes);
  file.pending_bytes = (rest + kStepBytes - 1) / kStepBytes * kStepBytes;
  // A journal discards blocks when it commits, so it would merge unsynced steps again.
  return ftruncate(file.fd->get(), static_cast<off_t>(file.pending_bytes)) == 0 &&
         options_.sync(file.fd->get()) == 0 && file.pending_bytes > 0;
}

bool FileReleaser::Step() {
  std::vector<std::shared_ptr<HeldFile>> files;  // Closes dropped files, outside the mutex.
  {
    absl::MutexLock lock(&mutex_);
    files = files_;
    stalled_at_ = SystemClock().Now() + options_.max_step_time;
  }
  uint64_t backlog = 0;
  for (const auto& file : files) backlog += file->pending_bytes;
  bool worked = false;
  for (const auto& file : files) {
    bool keep = Inspect(*file);
    if (keep && file->pending_bytes > 0 && !std::exchange(worked, true)) {
      keep = Shrink(*file, std::max(kStepBytes, backlog / options_.backlog_steps));
    }
    if (keep) continue;
    absl::MutexLock lock(&mutex_);
    std::erase(files_, file);
  }
  files.clear();
  absl::MutexLock lock(&mutex_);
  stalled_at_ = TimePoint::max();
  return worked;
}

void FileReleaser::Run() {
  for (bool worked = true;;) {
    std::this_thread::sleep_for(worked ? kReleaseStepInterval : kReaderPollInterval);
    worked = Step();
    absl::MutexLock lock(&mutex_);
    running_ = !files_.empty();
    if (!running_) return;
  }
}

uint64_t FileReleaser::PendingBytes(const struct statvfs& file_system) {
  if (!HasSpace(file_system)) return 0;
  absl::MutexLock lock(&mutex_);
  uint64_t bytes = 0;
  for (const auto& file : files_) {
    if (file->file_system == file_system.f_fsid) bytes += file->pending_bytes;
  }
  return bytes;
}

void FileReleaser::AwaitIdle() {
  const auto idle = [this] {
    absl::MutexLock lock(&mutex_);
    return std::ranges::all_of(files_, [](const auto& file) { return file->pending_bytes == 0; });
  };
  while (!idle()) std::this_thread::sleep_for(kReleaseStepInterval);
}

}  // namespace kvorum
