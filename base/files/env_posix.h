#pragma once
// The Env of the real file system, for code that changes how it resolves paths (pinned_env.h) or
// that needs features which only real files have. All other code uses env.h.

#include <fcntl.h>
#include <sys/statvfs.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"

namespace kvorum {

// Owns a file descriptor.
class OwnedFd {
 public:
  explicit OwnedFd(int fd) : fd_(fd) {}
  ~OwnedFd();
  OwnedFd(const OwnedFd&) = delete;
  OwnedFd& operator=(const OwnedFd&) = delete;

  int get() const { return fd_; }

 private:
  const int fd_;
};

// The directory and the name to pass to openat(2) and its siblings.
struct FileLocation {
  std::shared_ptr<const OwnedFd> dir;  // Null for the working directory.
  std::string name;                    // "." for `dir` itself.
  bool is_symlink = false;             // True if "." was reached through a symbolic link.
  int error = 0;                       // The errno if the path could not be resolved.

  int fd() const { return dir == nullptr ? AT_FDCWD : dir->get(); }
};

// Every File that a PosixEnvironment opens is a LocalFile.
class LocalFile : public File {
 public:
  // Allocates blocks for a range without changing the file's size, if the file system can.
  virtual void AllocateAhead(uint64_t offset, uint64_t bytes) = 0;
  // Starts writing a range to the disk, so that a later sync has less to do. Does not wait.
  virtual void StartWriteback(uint64_t offset, uint64_t bytes) = 0;
  // REQUIRES: the file is not closed.
  virtual int descriptor() const = 0;
  // Returns a pointer that expires when the file is closed.
  virtual std::weak_ptr<const void> lifetime() = 0;
};

// Call this after appending `bytes` at `offset` to a large file. If it is a LocalFile, this starts
// writing each completed MiB to the disk, so that no large sync delays those of the WAL.
void WriteBehind(File& file, uint64_t offset, uint64_t bytes);

class PosixEnvironment : public Env {
 public:
  enum class Target {
    kEntry,    // The name in its parent directory, as for rename(2).
    kContent,  // The file or directory that the name leads to, as for stat(2).
  };
  // Resolves `path` for one operation. By default, the kernel resolves the whole path.
  virtual FileLocation Locate(const std::string& path, Target target);

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions = 0600) override;
  StatusOr<std::vector<std::string>> List(const std::string& dir) override;
  StatusOr<FileInfo> Stat(const std::string& path) override;
  Status CreateDir(const std::string& dir, uint32_t permissions = 0700) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Link(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status RemoveDir(const std::string& dir) override;
  Status SyncDir(const std::string& dir) override;
  StatusOr<uint64_t> FreeBytes(const std::string& path) override;
  StatusOr<std::optional<uint64_t>> FreeInodes(const std::string& path) override;

 private:
  // Returns a readable descriptor, which the caller must close.
  StatusOr<int> OpenDirectory(const std::string& path);
  // Sets `*info` to zeros if the file system does not implement statvfs(3).
  Status StatFileSystem(const std::string& path, struct statvfs* info);
};

// Resolves `path` as `env` does, for a system call that Env does not offer. Returns the plain path
// if `env` is not a PosixEnvironment.
FileLocation LocateIn(Env& env, const std::string& path, PosixEnvironment::Target target);

}  // namespace kvorum
