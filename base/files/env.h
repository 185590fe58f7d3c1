#pragma once
// Env is the server's file system abstraction, in the style of LevelDB's Env.
//
// `wal/`, `mvcc/backend/` (through a RocksDB FileSystem) and `server/` open, write, sync and rename
// files only through an Env. Tests can therefore substitute a disk that loses unsynced data, tears
// writes or fails the n-th call (tests/testing/fault_env.h).
//
// These durability rules follow POSIX, and the test double enforces them:
//   1. Written data is durable once Sync() or SyncData() on its file has returned OK.
//   2. A creation, rename or removal is durable once SyncDir() on its directory has returned OK.
//   3. A failed sync must never be retried, because the kernel may have dropped the dirty pages.
//      The stage that owns the file exits the process.
//
// Errors are NotFound for a missing file or directory, AlreadyExists for one that must not exist,
// ResourceExhausted for a full disk, FailedPrecondition for a lock held elsewhere, and Internal for
// anything else. The message names the path and ends with the text of strerror.
//
// An Env is thread-safe. Several threads may read a File concurrently, but only one at a time may
// write, truncate or sync it. Locking and preallocation follow etcd's client/pkg/fileutil.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum {

// The guarantee that File::Preallocate() gives on a given file system.
enum class Reservation {
  kNone,         // No space was allocated (ZFS, or no fallocate).
  kCopyOnWrite,  // Space was allocated, but writes may still need more (btrfs).
  kInPlace,      // Writes within the file need no further space (ext4, XFS, tmpfs).
};

class File {
 public:
  // The unit of direct I/O. Devices with larger sectors are written through the page cache.
  static constexpr size_t kBlockBytes = 4096;

  virtual ~File() = default;  // Closes the file and ignores errors. Call Close() to see them.

  // Reads up to `out.size()` bytes at `offset` and returns their number, which is smaller only at
  // the end of the file.
  virtual StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) = 0;
  // Like ReadAt, but returns nullopt instead of waiting for the disk, and starts readahead for a
  // later call. A read past the end of the file may also return nullopt. Blocks if the file does
  // not support non-blocking reads.
  virtual StatusOr<std::optional<size_t>> TryReadAt(uint64_t offset, std::span<char> out) {
    ASSIGN_OR_RETURN(const size_t read, ReadAt(offset, out));
    return std::optional(read);
  }
  // Writes all bytes or fails. There is no user-space buffering.
  virtual Status WriteAt(uint64_t offset, std::string_view bytes) = 0;
  // Writes `chunks` consecutively, in one system call if possible.
  virtual Status WriteAt(uint64_t offset, std::span<const std::string_view> chunks) = 0;

  virtual StatusOr<uint64_t> Size() = 0;
  // Shrinks the file, or extends it with zeros.
  virtual Status Truncate(uint64_t size) = 0;
  // Allocates blocks for the first `size` bytes, extending the file with zeros. Falls back to
  // Truncate if the file system cannot preallocate. Never shrinks the file.
  virtual Status Preallocate(uint64_t size) = 0;
  // REQUIRES: Preallocate() has covered the whole file.
  virtual Reservation GetReservation() { return Reservation::kInPlace; }
  // Returns true if the first sync of a preallocated block is slower than later syncs, because the
  // file system (ext4, XFS) must also write its journal.
  virtual bool ReservedBlocksSyncSlowly() { return false; }
  // Switches to direct I/O (O_DIRECT), which bypasses the page cache. Writes still need a sync. The
  // offsets, sizes and addresses of all later reads and writes must be multiples of kBlockBytes.
  // Returns false, and changes nothing, if the file system is not known to benefit or the device
  // needs larger blocks.
  virtual bool BypassCache() { return false; }

  // Syncs the contents and the metadata needed to read them (fdatasync).
  virtual Status SyncData() = 0;
  // Syncs the contents and all metadata (fsync).
  virtual Status Sync() = 0;

  // Takes an exclusive lock on the whole file until Close or Unlock. It is an OFD write lock, or
  // flock if those are unsupported. Returns FailedPrecondition "fileutil: file already locked" if
  // the lock is held elsewhere.
  virtual Status TryLock() = 0;
  virtual Status Unlock() = 0;

  virtual Status Close() = 0;
};

// Describes a file or, if the path is a symbolic link, the link's target.
struct FileInfo {
  uint64_t size = 0;
  WallTime modified;
  bool is_directory = false;
  bool is_symlink = false;  // True if the last component of the path is a symbolic link.
  uint64_t device = 0;      // Equal for paths on the same file system.
  uint64_t inode = 0;       // Identifies the file on its device. 0 if the Env has no inodes.
};

enum class OpenMode {
  kRead,       // Read-only. The file must exist.
  kReadWrite,  // The file must exist.
  kCreate,     // Read-write. Creates the file (mode 0600 by default) if it is missing.
  kCreateNew,  // Read-write. The file must not exist.
  kTruncate,   // Read-write. Creates or empties the file. A symlink is replaced, not followed.
};

class Env {
 public:
  // FreeBytes() of a file system that reports no capacity. Sums of a few such values fit an
  // int64_t.
  static constexpr uint64_t kUnlimitedBytes = uint64_t{1} << 60;

  virtual ~Env() = default;

  virtual StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                               uint32_t permissions = 0600) = 0;
  // Returns the names (not paths) in `dir`, sorted bytewise, without "." and "..".
  virtual StatusOr<std::vector<std::string>> List(const std::string& dir) = 0;
  virtual StatusOr<FileInfo> Stat(const std::string& path) = 0;
  virtual Status CreateDir(const std::string& dir, uint32_t permissions = 0700) = 0;
  // Replaces `to` atomically. A directory can be renamed if `to` does not exist.
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  virtual Status Link(const std::string& from, const std::string& to) = 0;
  virtual Status RemoveFile(const std::string& path) = 0;
  virtual Status RemoveDir(const std::string& dir) = 0;  // The directory must be empty.
  virtual Status SyncDir(const std::string& dir) = 0;
  // Returns the free space on the file system that holds `path`, or kUnlimitedBytes.
  virtual StatusOr<uint64_t> FreeBytes(const std::string& path) = 0;
  // Returns the number of files that can still be created on the file system that holds `path`, or
  // nullopt if it has no such limit.
  virtual StatusOr<std::optional<uint64_t>> FreeInodes(const std::string& /*path*/) {
    return std::optional<uint64_t>();
  }

  // The remaining functions are helpers built on the virtual ones.
  //
  // Returns false on any error. Use CheckExists() if absence leads to a decision about data.
  bool Exists(const std::string& path);
  // Returns false only if the path does not exist; other errors, such as EACCES, are returned.
  StatusOr<bool> CheckExists(const std::string& path);
  // Creates `dir` and its missing parents. Returns OK if the directory exists.
  Status CreateDirs(const std::string& dir, uint32_t permissions = 0700);
  // Removes a tree, and returns OK if it does not exist. Symbolic links are removed, not followed.
  Status RemoveAll(const std::string& path);
  StatusOr<std::string> ReadFile(const std::string& path);
  // Writes, syncs and closes the file. Does not sync its directory.
  Status WriteFile(const std::string& path, std::string_view bytes, uint32_t permissions = 0600);
};

// Returns the Env of the real file system, which is never destroyed.
Env& PosixEnv();

// Returns "dir/name" with exactly one separator.
std::string JoinPath(std::string_view dir, std::string_view name);

}  // namespace kvorum
