#pragma once
// FaultEnv is an in-memory file system for crash tests. It provides the documented durability
// guarantees and nothing more.
//
//   FaultEnv env;
//   ... run the code under test on env ...
//   env.Crash({.files = Unsynced::kSectorsKept, .seed = 7});
//   ... reopen and check what survived ...
//
// The following survive a crash:
//   1. Bytes written before a successful Sync or SyncData of that file (through any File), whether
//      or not the file had a name at the time.
//   2. A directory's entries as of its last successful SyncDir. This applies to every directory on
//      a file's path: a synced file in an unsynced directory is lost, and a removed file whose
//      directory was not synced reappears with its last synced contents.
//   3. A rename within one directory is atomic. Across directories, each half becomes durable
//      separately: syncing only the source loses the file, and syncing only the target leaves it
//      under both names.
//   4. Of all other changes, either none or a random part, as CrashOptions specifies.
// As on Linux, a sync that fails through an injected fault permanently drops the writes that it
// covered: they stay readable, but a later Sync returns OK without persisting them.
//
// A crash invalidates every open File: its lock is released, and every call but Close returns
// Internal "crashed". To simulate a power loss while threads are running, call PowerOff, stop the
// threads, then call PowerOn. In between, every call fails and nothing changes.
//
// Paths are absolute or relative to the root, which is initially the only directory. Permissions
// are ignored. Thread-safe. Files must not outlive their FaultEnv.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "tests/testing/unsynced.h"

namespace kvorum {

struct CrashOptions {
  Unsynced files = Unsynced::kLost;
  Unsynced names = Unsynced::kLost;  // Applied to each directory independently.
  uint64_t seed = 0;
};

class FaultEnv : public Env {
 public:
  enum class Op {
    kOpen,
    kRead,       // ReadAt
    kWrite,      // WriteAt, Truncate, Preallocate
    kSync,       // Sync, SyncData
    kSyncDir,    // SyncDir
    kRename,     // Rename, Link
    kRemove,     // RemoveFile, RemoveDir
    kCreateDir,  // CreateDir
    kInspect,    // Size, Stat, List; the locks
    kAny,        // Every modifying operation: all of the above except kRead and kInspect.
  };

  struct Fault {
    Op op = Op::kAny;
    int64_t nth = 1;             // Counts matching calls from the injection onward.
    bool and_all_after = false;  // If false, only the nth call fails.
    std::string path_part = {};  // the path must contain it; empty matches every path
    bool half_written = false;   // a failing WriteAt leaves the first half of its bytes
    Status status = absl::InternalError("injected fault");
    // Calls PowerOff just before the call. Unlike a failed sync, this leaves the unsynced changes
    // for PowerOn to keep in part.
    bool power_off = false;
  };

  // `clock` supplies modification times and must outlive this object.
  explicit FaultEnv(const Clock& clock = SystemClock());
  ~FaultEnv() override;

  // Returns the total number of bytes read by ReadAt.
  int64_t bytes_read() const;
  // FaultEnv has no page cache, so TryReadAt never returns data. Returns the value of bytes_read()
  // at each TryReadAt since the previous call of this function.
  std::vector<int64_t> TakeReadsAhead();

  // --- Crashes ---

  void Crash(const CrashOptions& options = {}) {
    PowerOff();
    PowerOn(options);
  }
  // From now on every call but Close fails with Internal "crashed".
  void PowerOff();
  // Discards unsynced changes as `options` specifies, clears the faults and resumes serving calls.
  // Must follow PowerOff.
  void PowerOn(const CrashOptions& options = {});
  // Like PowerOn, but as if only the process had died at PowerOff: see KillProcess.
  void PowerOnWithoutLoss();
  // Simulates a process crash: open Files are invalidated and locks are released, but no write is
  // lost. Unsynced writes remain unsynced.
  void KillProcess();
  // Makes everything durable, like sync(2). Intended for test setup, and not counted by Calls.
  void SyncEverything();

  // --- Faults ---

  void Inject(Fault fault);
  // Fails only the nth call of type `op` from now.
  void FailNthCall(Op op, int64_t n, Status status);
  // Fails the nth call of type `op` and all later calls.
  void FailFromNthCall(Op op, int64_t n, Status status);
  void ClearFaults();
  // Makes syncs return OK without persisting anything. A control run uses this to show that the
  // test detects a missing sync.
  void SetSyncIsNoop(bool noop);
  // Sets the result of FreeBytes. Writes are not affected.
  void SetFreeBytes(uint64_t bytes);
  // Limits the total size of all files, including holes. A write beyond the limit fails with
  // ResourceExhausted, and FreeBytes returns the remainder. A removed file counts until it is
  // closed.
  void SetDiskBytes(uint64_t bytes);

  // --- Observation ---

  // Returns the number of calls so far, including failed calls but not calls while powered off.
  int64_t Calls(Op op) const;
  // Returns the approximate memory used by file contents.
  uint64_t AllocatedBytes() const;
  // The sizes of all files, as SetDiskBytes counts them.
  uint64_t UsedBytes() const;
  // Returns the contents that `path` would have if all unsynced changes were lost now, or NotFound
  // if the file would not exist.
  StatusOr<std::string> DurableContents(const std::string& path) const;

  // --- Env ---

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

 private:
  class OpenFile;
  struct Node;
  using Directory = UnsyncedDirectory<Node>;
  // A resolved path: the parent directory, the last component and the node with that name.
  struct Place {
    std::shared_ptr<Node> parent;  // null for the root itself
    std::string name;
    std::shared_ptr<Node> node;  // Null if the path does not exist.
  };
  struct ArmedFault {
    Fault fault;
    int64_t matching_calls = 0;
  };

  // Counts the call and returns the injected error, if any. Sets `half_written` if the caller must
  // write half of the data before failing.
  Status Enter(Op op, std::string_view path, bool* half_written = nullptr)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  StatusOr<Place> Resolve(std::string_view operation, const std::string& path) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Like Resolve, but fails if the path does not exist.
  StatusOr<Place> ResolveExisting(std::string_view operation, const std::string& path) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status CheckRename(const Place& from, const Place& to, const std::string& path) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ApplyChange(Node* directory, Directory::Change change) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SyncTree(Node* node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t CountUsedBytes() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns true if there is enough disk space for a file to grow from `old_size` to `new_size`.
  bool HasCapacity(uint64_t old_size, uint64_t new_size) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  mutable absl::Mutex mutex_;
  const std::shared_ptr<Node> root_;
  bool powered_ ABSL_GUARDED_BY(mutex_) = true;
  bool sync_is_noop_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t free_bytes_ ABSL_GUARDED_BY(mutex_) = uint64_t{1} << 40;
  std::optional<uint64_t> disk_bytes_ ABSL_GUARDED_BY(mutex_);
  std::set<const OpenFile*> open_files_ ABSL_GUARDED_BY(mutex_);
  // Files opened in an earlier epoch are invalid.
  uint64_t epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  std::array<int64_t, static_cast<size_t>(Op::kAny)> calls_ ABSL_GUARDED_BY(mutex_) = {};
  int64_t bytes_read_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<int64_t> reads_ahead_ ABSL_GUARDED_BY(mutex_);
  std::vector<ArmedFault> faults_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum
