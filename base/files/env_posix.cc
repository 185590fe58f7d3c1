// Implements Env with Linux system calls.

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
#include <cerrno>
#include <climits>
#include <system_error>

#include "base/files/env.h"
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

class PosixFile : public File {
 public:
  PosixFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
  ~PosixFile() override {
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

  Status Close() override {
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
    struct statx info;
    if (statx(fd_, "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) != 0) return false;
    if ((info.stx_mask & STATX_DIOALIGN) == 0) return false;  // The kernel predates Linux 6.1.
    return info.stx_dio_offset_align == 0 || info.stx_dio_offset_align > kBlockBytes ||
           info.stx_dio_mem_align > kBlockBytes;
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

class PosixEnvironment : public Env {
 public:
  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override {
    const auto try_open = [&] {
      return open(path.c_str(), OpenFlags(mode) | O_CLOEXEC, permissions);
    };
    int fd = Retry(try_open);
    // kTruncate replaces a symbolic link instead of emptying the link's target.
    if (fd < 0 && errno == ELOOP && mode == OpenMode::kTruncate && unlink(path.c_str()) == 0) {
      fd = Retry(try_open);
    }
    if (fd < 0) return ErrnoStatus(errno, "open", path);
    return std::make_unique<PosixFile>(path, fd);
  }

  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    DIR* const stream = opendir(dir.c_str());
    if (stream == nullptr) return ErrnoStatus(errno, "open", dir);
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

  StatusOr<FileInfo> Stat(const std::string& path) override {
    struct stat info;
    if (lstat(path.c_str(), &info) != 0) return ErrnoStatus(errno, "stat", path);
    const bool is_symlink = S_ISLNK(info.st_mode);
    if (is_symlink && stat(path.c_str(), &info) != 0) return ErrnoStatus(errno, "stat", path);
    return FileInfo{.size = static_cast<uint64_t>(info.st_size),
                    .modified = ToWallTime(info.st_mtim),
                    .is_directory = S_ISDIR(info.st_mode),
                    .is_symlink = is_symlink,
                    .device = info.st_dev,
                    .inode = info.st_ino};
  }

  Status CreateDir(const std::string& dir, uint32_t permissions) override {
    return Checked(mkdir(dir.c_str(), permissions), "mkdir", dir);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return Checked(rename(from.c_str(), to.c_str()), "rename", StrCat(from, " ", to));
  }
  Status Link(const std::string& from, const std::string& to) override {
    return Checked(link(from.c_str(), to.c_str()), "link", StrCat(from, " ", to));
  }
  Status RemoveFile(const std::string& path) override {
    return Checked(unlink(path.c_str()), "remove", path);
  }
  Status RemoveDir(const std::string& dir) override {
    return Checked(rmdir(dir.c_str()), "remove", dir);
  }

  Status SyncDir(const std::string& dir) override {
    const int fd = Retry([&] { return open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
    if (fd < 0) return ErrnoStatus(errno, "open", dir);
    const absl::Cleanup close_fd = [fd] { close(fd); };
    return Checked(fsync(fd), "fsync", dir);
  }

  StatusOr<uint64_t> FreeBytes(const std::string& path) override {
    struct statvfs info;
    if (Retry([&] { return statvfs(path.c_str(), &info); }) != 0) {
      return errno == ENOSYS ? StatusOr<uint64_t>(kUnlimitedBytes)
                             : ErrnoStatus(errno, "statvfs", path);
    }
    // ramfs, tmpfs with size=0 and some FUSE file systems report no blocks at all. Others report
    // so many that the product would overflow.
    if (info.f_blocks == 0 || info.f_frsize == 0) return kUnlimitedBytes;
    if (info.f_bavail > kUnlimitedBytes / info.f_frsize) return kUnlimitedBytes;
    return uint64_t{info.f_bavail} * info.f_frsize;
  }

  StatusOr<std::optional<uint64_t>> FreeInodes(const std::string& path) override {
    struct statvfs info;
    if (Retry([&] { return statvfs(path.c_str(), &info); }) != 0) {
      if (errno == ENOSYS) return std::optional<uint64_t>();
      return ErrnoStatus(errno, "statvfs", path);
    }
    // btrfs and some FUSE file systems report no inodes at all.
    if (info.f_files == 0) return std::optional<uint64_t>();
    return std::optional<uint64_t>(info.f_favail);
  }

 private:
  static Status Checked(int result, std::string_view operation, std::string_view path) {
    return result == 0 ? absl::OkStatus() : ErrnoStatus(errno, operation, path);
  }
};

}  // namespace

Env& PosixEnv() {
  static PosixEnvironment* const env = new PosixEnvironment;
  return *env;
}

}  // namespace kvorum
