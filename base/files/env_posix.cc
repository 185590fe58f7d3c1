#include "base/files/env_posix.h"

#include <absl/cleanup/cleanup.h>
#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <system_error>

#include "base/files/file_releaser.h"
#include "base/strings.h"

namespace kvorum {
namespace {

Status ErrnoStatus(int error, std::string_view operation, std::string_view path) {
  const std::string text =
      StrCat(operation, " ", path, ": ", std::generic_category().message(error));
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(text);
    case EEXIST:
      return absl::AlreadyExistsError(text);
    case ENOSPC:
    case EDQUOT:
      return absl::ResourceExhaustedError(text);
    default:
      return absl::InternalError(text);
  }
}

// Runs `call`, retrying on EINTR, and returns its result.
template <typename Call>
auto Retry(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

WallTime ToWallTime(const timespec& t) {
  return WallTime(std::chrono::seconds(t.tv_sec) + std::chrono::nanoseconds(t.tv_nsec));
}

class PosixFile : public LocalFile {
 public:
  PosixFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
  ~PosixFile() override {
    lifetime_.reset();
    if (fd_ >= 0) close(fd_);
  }

  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    size_t done = 0;
    while (done < out.size()) {
      const ssize_t n = Retry([&] {
        return pread(fd_, out.data() + done, out.size() - done, static_cast<off_t>(offset + done));
      });
      if (n < 0) return Error("read");
      if (n == 0) break;
      done += static_cast<size_t>(n);
    }
    return done;
  }

  // Requests readahead explicitly, because RWF_NOWAIT starts it only on some kernel versions.
  StatusOr<std::optional<size_t>> TryReadAt(uint64_t offset, std::span<char> out) override {
    const iovec part = {out.data(), out.size()};
    const ssize_t n = preadv2(fd_, &part, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    if (n == std::ssize(out)) return std::optional(out.size());
    if (n < 0 && errno != EAGAIN) return File::TryReadAt(offset, out);
    posix_fadvise(fd_, static_cast<off_t>(offset), std::ssize(out), POSIX_FADV_WILLNEED);
    return std::optional<size_t>();
  }

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t n = RetryWrite(
          [&] { return pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset)); });
      if (n < 0) return Error("write");
      bytes.remove_prefix(static_cast<size_t>(n));
      offset += static_cast<uint64_t>(n);
    }
    return absl::OkStatus();
  }

  Status WriteAt(uint64_t offset, std::span<const std::string_view> chunks) override {
    std::vector<iovec> vector;
    vector.reserve(chunks.size());
    for (std::string_view chunk : chunks) {
      if (!chunk.empty()) vector.push_back({const_cast<char*>(chunk.data()), chunk.size()});
    }
    for (std::span<iovec> rest(vector); !rest.empty();) {
      const int count = static_cast<int>(std::min<size_t>(rest.size(), IOV_MAX));
      const ssize_t n =
          RetryWrite([&] { return pwritev(fd_, rest.data(), count, static_cast<off_t>(offset)); });
      if (n < 0) return Error("write");
      offset += static_cast<uint64_t>(n);
      rest = AfterWriting(rest, static_cast<size_t>(n));
    }
    return absl::OkStatus();
  }

  StatusOr<uint64_t> Size() override {
    struct stat info;
    if (fstat(fd_, &info) != 0) return Error("stat");
    return static_cast<uint64_t>(info.st_size);
  }

  Status Truncate(uint64_t size) override {
    if (Retry([&] { return ftruncate(fd_, static_cast<off_t>(size)); }) != 0) {
      return Error("truncate");
    }
    return absl::OkStatus();
  }

  Status Preallocate(uint64_t size) override {
    ASSIGN_OR_RETURN(const uint64_t current, Size());
    if (size == 0) return absl::OkStatus();  // fallocate rejects a length of 0.
    if (Retry([&] { return fallocate(fd_, 0, 0, static_cast<off_t>(size)); }) == 0) {
      return absl::OkStatus();
    }
    if (errno != EOPNOTSUPP && errno != ENOSYS) return Error("fallocate");
    return size > current ? Truncate(size) : absl::OkStatus();
  }

  // Unknown file systems are assumed to copy on write, which is the safe guess.
  Reservation GetReservation() override {
    struct stat info;
    if (fstat(fd_, &info) != 0 || info.st_blocks * S_BLKSIZE < info.st_size / 2) {
      return Reservation::kNone;
    }
    return OnExt4OrXfs() || FileSystemType() == TMPFS_MAGIC ? Reservation::kInPlace
                                                            : Reservation::kCopyOnWrite;
  }

  bool ReservedBlocksSyncSlowly() override { return OnExt4OrXfs(); }

  // Other file systems may accept O_DIRECT and then copy the data anyway, or skip its checksums.
  bool BypassCache() override {
    return OnExt4OrXfs() && !NeedsLargerDirectBlocks() && SetDirect(true);
  }

  // A failed sync is not retried, even after EINTR, because the first attempt may have consumed the
  // device's error.
  Status SyncData() override { return fdatasync(fd_) == 0 ? absl::OkStatus() : Error("fdatasync"); }
  Status Sync() override { return fsync(fd_) == 0 ? absl::OkStatus() : Error("fsync"); }

  Status TryLock() override { return Lock(F_WRLCK, LOCK_EX); }
  Status Unlock() override { return Lock(F_UNLCK, LOCK_UN); }

  // Both calls are hints. If they fail, the next write or sync reports the cause.
  void AllocateAhead(uint64_t offset, uint64_t bytes) override {
    Retry([&] {
      return fallocate(fd_, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
                       static_cast<off_t>(bytes));
    });
  }
  void StartWriteback(uint64_t offset, uint64_t bytes) override {
    sync_file_range(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes),
                    SYNC_FILE_RANGE_WRITE);
  }

  int descriptor() const override { return fd_; }
  std::weak_ptr<const void> lifetime() override { return lifetime_; }

  Status Close() override {
    lifetime_.reset();
    // close() releases the descriptor even if it fails, so it must not be retried.
    const int fd = std::exchange(fd_, -1);
    return close(fd) == 0 ? absl::OkStatus() : Error("close");
  }

 private:
  // Returns `vector` without its first `written` bytes.
  static std::span<iovec> AfterWriting(std::span<iovec> vector, size_t written) {
    while (!vector.empty() && written >= vector.front().iov_len) {
      written -= vector.front().iov_len;
      vector = vector.subspan(1);
    }
    if (written > 0) {
      vector.front().iov_base = static_cast<char*>(vector.front().iov_base) + written;
      vector.front().iov_len -= written;
    }
    return vector;
  }

  // Returns the file system's magic number, or 0 on error.
  int64_t FileSystemType() const {
    struct statfs info;
    return fstatfs(fd_, &info) == 0 ? info.f_type : 0;
  }

  bool OnExt4OrXfs() const {
    const int64_t type = FileSystemType();
    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC;
  }

  // Returns true if the kernel reports that direct I/O in units of kBlockBytes does not work. A
  // trial read cannot tell, because reading an unwritten extent never reaches the device.
  bool NeedsLargerDirectBlocks() const {
    // STATX_DIOALIGN and the positions of its two fields. A program that was built with older
    // headers can run on a newer kernel.
    constexpr unsigned kDioAlign = 0x2000;
    constexpr size_t kMemoryAlign = 0x98 / sizeof(uint32_t);
    constexpr size_t kOffsetAlign = 0x9c / sizeof(uint32_t);
#ifdef STATX_DIOALIGN
    static_assert(kDioAlign == STATX_DIOALIGN &&
                  kMemoryAlign * sizeof(uint32_t) == offsetof(struct statx, stx_dio_mem_align) &&
                  kOffsetAlign * sizeof(uint32_t) == offsetof(struct statx, stx_dio_offset_align));
#endif
    struct statx info = {};
    if (statx(fd_, "", AT_EMPTY_PATH, kDioAlign, &info) != 0) return false;
    if ((info.stx_mask & kDioAlign) == 0) return false;  // The kernel predates Linux 6.1.
    const auto fields = std::bit_cast<std::array<uint32_t, sizeof(info) / sizeof(uint32_t)>>(info);
    return fields[kOffsetAlign] == 0 || fields[kOffsetAlign] > kBlockBytes ||
           fields[kMemoryAlign] > kBlockBytes;
  }

  bool SetDirect(bool direct) {
    const int flags = fcntl(fd_, F_GETFL);
    if (flags < 0 || fcntl(fd_, F_SETFL, direct ? flags | O_DIRECT : flags & ~O_DIRECT) != 0) {
      return false;
    }
    direct_ = direct;
    return true;
  }

  // Like Retry(), but falls back to the page cache if the kernel rejects the alignment of a direct
  // write. Older kernels do not report the required alignment in advance.
  template <typename Call>
  ssize_t RetryWrite(Call call) {
    const ssize_t written = Retry(call);
    return written < 0 && errno == EINVAL && direct_ && SetDirect(false) ? Retry(call) : written;
  }

  Status Lock(short ofd_type, int flock_operation) {
    struct flock whole_file = {};
    whole_file.l_type = ofd_type;
    whole_file.l_whence = SEEK_SET;
    int result = Retry([&] { return fcntl(fd_, F_OFD_SETLK, &whole_file); });
    if (result != 0 && errno == EINVAL) {
      result = Retry([&] { return flock(fd_, flock_operation | LOCK_NB); });
    }
    if (result == 0) return absl::OkStatus();
    if (errno == EAGAIN || errno == EACCES) {
      return absl::FailedPreconditionError("fileutil: file already locked");
    }
    return Error("lock");
  }

  Status Error(std::string_view operation) const { return ErrnoStatus(errno, operation, path_); }

  const std::string path_;
  int fd_;
  bool direct_ = false;  // True if O_DIRECT is set.
  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
};

int OpenFlags(OpenMode mode) {
  switch (mode) {
    case OpenMode::kRead:
      return O_RDONLY;
    case OpenMode::kReadWrite:
      return O_RDWR;
    case OpenMode::kCreate:
      return O_RDWR | O_CREAT;
    case OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
    case OpenMode::kTruncate:
      return O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW;
  }
  return O_RDONLY;
}

// Runs a system call on `at`, and returns its errno or 0.
template <typename Call>
int ErrnoOf(const FileLocation& at, Call call) {
  if (at.error != 0) return at.error;
  return call(at.fd(), at.name.c_str()) < 0 ? errno : 0;
}

Status StatusOfErrno(int error, std::string_view operation, std::string_view path) {
  return error == 0 ? absl::OkStatus() : ErrnoStatus(error, operation, path);
}

}  // namespace

OwnedFd::~OwnedFd() { close(fd_); }

void WriteBehind(File& file, uint64_t offset, uint64_t bytes) {
  constexpr uint64_t kUnitBytes = 1 << 20;
  const uint64_t begin = offset / kUnitBytes * kUnitBytes;
  const uint64_t end = (offset + bytes) / kUnitBytes * kUnitBytes;
  auto* const local = dynamic_cast<LocalFile*>(&file);
  if (local != nullptr && begin < end) local->StartWriteback(begin, end - begin);
}

FileLocation PosixEnvironment::Locate(const std::string& path, Target) { return {.name = path}; }

StatusOr<std::unique_ptr<File>> PosixEnvironment::Open(const std::string& path, OpenMode mode,
                                                       uint32_t permissions) {
  const FileLocation at = Locate(path, Target::kEntry);
  int fd = -1;
  const auto try_open = [&](int dir, const char* name) {
    return fd = Retry([&] { return openat(dir, name, OpenFlags(mode) | O_CLOEXEC, permissions); });
  };
  const auto remove = [](int dir, const char* name) { return unlinkat(dir, name, 0); };
  int error = ErrnoOf(at, try_open);
  // kTruncate replaces a symbolic link instead of emptying the link's target.
  if (error == ELOOP && mode == OpenMode::kTruncate) {
    error = ErrnoOf(at, remove);
    if (error == 0) error = ErrnoOf(at, try_open);
  }
  RETURN_IF_ERROR(StatusOfErrno(error, "open", path));
  return std::make_unique<PosixFile>(path, fd);
}

StatusOr<int> PosixEnvironment::OpenDirectory(const std::string& path) {
  int fd = -1;
  const int error = ErrnoOf(Locate(path, Target::kContent), [&](int dir, const char* name) {
    return fd = Retry([&] { return openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  });
  RETURN_IF_ERROR(StatusOfErrno(error, "open", path));
  return fd;
}

StatusOr<std::vector<std::string>> PosixEnvironment::List(const std::string& dir) {
  ASSIGN_OR_RETURN(const int fd, OpenDirectory(dir));
  DIR* const stream = fdopendir(fd);
  if (stream == nullptr) {
    const OwnedFd close_fd(fd);
    return ErrnoStatus(errno, "open", dir);
  }
  const absl::Cleanup close_stream = [stream] { closedir(stream); };
  std::vector<std::string> names;
  errno = 0;  // Only errno distinguishes an error of readdir from the end of the directory.
  while (const dirent* entry = readdir(stream)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  if (errno != 0) return ErrnoStatus(errno, "readdir", dir);
  std::sort(names.begin(), names.end());
  return names;
}

StatusOr<FileInfo> PosixEnvironment::Stat(const std::string& path) {
  const FileLocation at = Locate(path, Target::kContent);
  struct stat info = {};
  bool is_symlink = at.is_symlink;
  const int error = ErrnoOf(at, [&](int dir, const char* name) {
    // Looking up "." would need the permission to search the directory.
    if (at.dir != nullptr && at.name == ".") return fstat(dir, &info);
    if (fstatat(dir, name, &info, AT_SYMLINK_NOFOLLOW) != 0) return -1;
    is_symlink = S_ISLNK(info.st_mode);
    return is_symlink ? fstatat(dir, name, &info, 0) : 0;
  });
  RETURN_IF_ERROR(StatusOfErrno(error, "stat", path));
  return FileInfo{.size = static_cast<uint64_t>(info.st_size),
                  .modified = ToWallTime(info.st_mtim),
                  .is_directory = S_ISDIR(info.st_mode),
                  .is_symlink = is_symlink,
                  .device = info.st_dev,
                  .inode = info.st_ino};
}

Status PosixEnvironment::CreateDir(const std::string& dir, uint32_t permissions) {
  const auto create = [&](int parent, const char* name) {
    return mkdirat(parent, name, permissions);
  };
  return StatusOfErrno(ErrnoOf(Locate(dir, Target::kEntry), create), "mkdir", dir);
}

Status PosixEnvironment::Rename(const std::string& from, const std::string& to) {
  const FileLocation source = Locate(from, Target::kEntry);
  const FileLocation target = Locate(to, Target::kEntry);
  const auto move = [&](int dir, const char* name) {
    return renameat(source.fd(), source.name.c_str(), dir, name);
  };
  const int error = FileReleaser::Default().Unlink(
      target, [&] { return source.error != 0 ? source.error : ErrnoOf(target, move); });
  return StatusOfErrno(error, "rename", StrCat(from, " ", to));
}

Status PosixEnvironment::Link(const std::string& from, const std::string& to) {
  const FileLocation source = Locate(from, Target::kEntry);
  const FileLocation target = Locate(to, Target::kEntry);
  const auto add_name = [&](int dir, const char* name) {
    return linkat(source.fd(), source.name.c_str(), dir, name, 0);
  };
  const int error = source.error != 0 ? source.error : ErrnoOf(target, add_name);
  return StatusOfErrno(error, "link", StrCat(from, " ", to));
}

Status PosixEnvironment::RemoveFile(const std::string& path) {
  const auto remove = [](int dir, const char* name) { return unlinkat(dir, name, 0); };
  const FileLocation at = Locate(path, Target::kEntry);
  const int error = FileReleaser::Default().Unlink(at, [&] { return ErrnoOf(at, remove); });
  return StatusOfErrno(error, "remove", path);
}

Status PosixEnvironment::RemoveDir(const std::string& dir) {
  const auto remove = [](int parent, const char* name) {
    return unlinkat(parent, name, AT_REMOVEDIR);
  };
  return StatusOfErrno(ErrnoOf(Locate(dir, Target::kEntry), remove), "remove", dir);
}

Status PosixEnvironment::SyncDir(const std::string& dir) {
  ASSIGN_OR_RETURN(const int fd, OpenDirectory(dir));
  const OwnedFd close_fd(fd);
  const int error = fsync(fd) == 0 ? FileReleaser::Default().TakeSyncError(fd) : errno;
  return StatusOfErrno(error, "fsync", dir);
}

Status PosixEnvironment::StatFileSystem(const std::string& path, struct statvfs* info) {
  const FileLocation at = Locate(path, Target::kContent);
  const int error = ErrnoOf(at, [&](int dir, const char* name) {
    if (at.dir == nullptr) return Retry([&] { return statvfs(name, info); });
    if (at.name == ".") return Retry([&] { return fstatvfs(dir, info); });
    // There is no statvfsat.
    const int fd = openat(dir, name, O_PATH | O_CLOEXEC);
    if (fd < 0) return -1;
    const OwnedFd close_fd(fd);
    return Retry([&] { return fstatvfs(fd, info); });
  });
  if (error != 0) *info = {};
  return StatusOfErrno(error == ENOSYS ? 0 : error, "statvfs", path);
}

StatusOr<uint64_t> PosixEnvironment::FreeBytes(const std::string& path) {
  struct statvfs info = {};
  RETURN_IF_ERROR(StatFileSystem(path, &info));
  // ramfs, tmpfs with size=0 and some FUSE file systems report no blocks at all. Others report so
  // many that the product would overflow.
  if (info.f_blocks == 0 || info.f_frsize == 0) return kUnlimitedBytes;
  if (info.f_bavail > kUnlimitedBytes / info.f_frsize) return kUnlimitedBytes;
  return uint64_t{info.f_bavail} * info.f_frsize + FileReleaser::Default().PendingBytes(info);
}

StatusOr<std::optional<uint64_t>> PosixEnvironment::FreeInodes(const std::string& path) {
  struct statvfs info = {};
  RETURN_IF_ERROR(StatFileSystem(path, &info));
  // btrfs and some FUSE file systems report no inodes at all.
  if (info.f_files == 0) return std::optional<uint64_t>();
  return std::optional<uint64_t>(info.f_favail);
}

FileLocation LocateIn(Env& env, const std::string& path, PosixEnvironment::Target target) {
  auto* const posix = dynamic_cast<PosixEnvironment*>(&env);
  return posix == nullptr ? FileLocation{.name = path} : posix->Locate(path, target);
}

Env& PosixEnv() {
  static PosixEnvironment* const env = new PosixEnvironment;
  return *env;
}

}  // namespace kvorum
