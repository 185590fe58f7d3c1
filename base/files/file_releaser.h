#pragma once
// FileReleaser frees the blocks of large deleted files gradually, because freeing them at once
// stalls the syncs of other files, above all on a file system mounted with `discard`.
//
// PosixEnvironment passes every removal and rename through it. It opens the file beforehand, and a
// thread, which runs only while there is work, shrinks the file through that descriptor. It does so
// only after the last name is durably gone, and while no process has the file open. In all other
// cases, after any error, and when the process exits, the kernel frees the file as usual.
//
// Thread-safe. No mutex is held during file I/O. See docs/design/storage.md.

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>
#include <unistd.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/files/env_posix.h"

namespace kvorum {

class FileReleaser {
 public:
  static constexpr uint64_t kStepBytes = 2 << 20;

  struct Options {
    uint64_t min_free_bytes = 1'000'000'000;           // With less, files are freed at once.
    uint64_t backlog_steps = 512;                      // The most steps for the whole backlog.
    size_t max_files = 1024;                           // Further files are freed at once.
    Duration max_step_time = std::chrono::seconds(5);  // Likewise, while a step takes longer.
    bool threaded = true;                              // If false, the caller runs Step.
    std::function<int(int)> sync = fsync;
  };
  // A threaded instance must never be destroyed. Makes the process ignore SIGIO.
  explicit FileReleaser(Options options);
  static FileReleaser& Default();

  // Calls `unlink`, which removes or replaces the name `at`, and returns its result.
  int Unlink(const FileLocation& at, absl::FunctionRef<int()> unlink);
  // Returns the bytes that will become free on a file system before a writer can need them.
  uint64_t PendingBytes(const struct statvfs& file_system);
  // Returns the errno of a failed sync of the open directory `dir` by this class, or 0. The kernel
  // reports a lost write only once, so every other sync of a directory must be followed by this.
  int TakeSyncError(int dir);
  // Blocks until only files with readers remain.
  void AwaitIdle();
  // Shrinks one file by one step. Returns false if no file is ready. Calls must not overlap.
  bool Step();

 private:
  struct HeldFile;
  using DirectoryId = std::pair<uint64_t, uint64_t>;  // The device and the inode.

  std::shared_ptr<HeldFile> Hold(const FileLocation& at) const;
  bool HasSpace(const struct statvfs& file_system) const;
  // These return false if the file should be closed.
  bool Inspect(HeldFile& file) const;
  bool SyncRemoval(const HeldFile& file);
  bool Shrink(HeldFile& file, uint64_t bytes);
  void Run();

  const Options options_;
  absl::Mutex mutex_;
  std::vector<std::shared_ptr<HeldFile>> files_ ABSL_GUARDED_BY(mutex_);
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  TimePoint stalled_at_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
  DirectoryId syncing_ ABSL_GUARDED_BY(mutex_);
  std::map<DirectoryId, int> sync_errors_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum
