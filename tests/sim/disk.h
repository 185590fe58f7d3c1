#pragma once
// Disk is the file system of one node: a FaultEnv whose operations take virtual time and can be the
// point of a crash, even in the middle of a write. It runs the in-memory backend, not RocksDB.
//
// Only writes and syncs in the WAL and snapshot directories block their task. Other files are
// accessed under mutexes, where a task must not block. A slow disk delays their flushes instead.
// The read pools hold no mutex while they read the backend, so their reads can block too.

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "mvcc/backend/backend_factory.h"
#include "tests/sim/backend/memory_backend.h"
#include "tests/sim/draw.h"
#include "tests/sim/scheduler/seeded_scheduler.h"
#include "tests/sim/unsynced_records.h"
#include "tests/testing/fault_env.h"

namespace kvorum::sim {

struct DiskSettings {
  Duration sync_time{0};       // The maximum time of a sync on a healthy disk.
  Duration flush_time{0};      // The same for a flush of the backend.
  int64_t memtable_bytes = 0;  // See MemoryBackendHooks.
};

class Disk final : public Env, public mvcc::BackendFactory {
 public:
  // The disk adds `schedule`, `before_read` and `memtable_bytes` to `hooks`.
  Disk(SeededScheduler* scheduler, const DiskSettings& settings, MemoryBackendHooks hooks);

  // Disarms all faults, and calls `work` with the file system, which does not block. Only while no
  // process uses the disk.
  void WithoutFaults(const std::function<void(Env&)>& work);

  // Closes the files of a process that has ended, and disarms CrashAt and InjectError. Unsynced
  // writes stay in the page cache.
  void EndProcess();
  // Like EndProcess, but loses none, some or all of the unsynced changes.
  void LosePower();

  // Calls `crash` just before the `nth` change from now to a path that contains `path_part`.
  void CrashAt(int64_t nth, std::string path_part, Task crash);
  // Calls `action` just before the `nth` change from now whose operation or path contains
  // `pattern`, such as "mkdir". It stays armed when the process ends.
  void RunAt(int64_t nth, std::string pattern, Task action);
  // Calls `action` before a read pool next reads a key revision from the backend. It may block.
  void RunAtBackendRead(Task action) { at_backend_read_ = std::move(action); }
  // From now on, tears WAL writes at record boundaries. After each tear it calls `lose_power`,
  // which must not return.
  void SetWalTears(const WalTears& tears, Task lose_power);
  // Makes one of the next operations fail with an I/O error.
  void InjectError();
  // Makes writes and syncs up to `delay` slower, for `time`.
  void SlowDown(Duration time, Duration delay);
  // Leaves little or no free space, for `time`.
  void Fill(Duration time);
  // Disarms CrashAt and InjectError.
  void Disarm();

  // Returns the delay of the SlowDown that is in effect, or 0.
  Duration added_delay() const;
  // These return true if an injected error has been returned to the current process.
  bool had_error() const;
  bool had_sync_error() const;
  // Returns true if the disk has been full during the current process.
  bool was_full() const { return was_full_; }

  StatusOr<std::unique_ptr<mvcc::Backend>> NewBackend(const mvcc::BackendOptions& options) override;

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override;
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return files_.List(dir);
  }
  StatusOr<FileInfo> Stat(const std::string& path) override { return files_.Stat(path); }
  Status CreateDir(const std::string& dir, uint32_t permissions) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Link(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status RemoveDir(const std::string& dir) override;
  Status SyncDir(const std::string& dir) override;
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return files_.FreeBytes(path); }

 private:
  class DiskFile;
  struct Trigger {
    // Counts `change` if it matches, and returns true if the action is then due.
    bool Count(const std::string& change);

    int64_t remaining = 0;  // Counts the changes that match.
    std::string pattern;    // A part of "<operation> <path>".
    Task action;
  };
  struct InjectedError {
    FaultEnv::Op op;
    int64_t call;  // The number of the call that fails.
  };

  bool HasStruck(const InjectedError& error) const { return files_.Calls(error.op) >= error.call; }
  // Runs the triggers that are due.
  void BeforeChange(const char* operation, const std::string& path);
  // Blocks for up to `healthy`, or longer on a slow disk, if operations on `path` may block.
  void Delay(const std::string& path, Duration healthy);
  Duration DrawLatency(Duration healthy);
  bool full() const { return fills_ > 0; }

  SeededScheduler& scheduler_;
  const DiskSettings settings_;
  MemoryBackendHooks hooks_;
  Draw draw_;
  FaultEnv files_;
  std::set<File*> open_files_;
  Trigger crash_point_;
  std::vector<Trigger> triggers_;  // Those of RunAt.
  Task at_backend_read_;
  WalTears wal_tears_;
  Task lose_power_;
  std::vector<InjectedError> errors_;
  Duration slow_until_{0};
  Duration slow_delay_{0};
  int fills_ = 0;               // The calls to Fill whose time has not ended.
  bool copy_on_write_ = false;  // If true, a full disk also rejects overwrites.
  bool was_full_ = false;
};

}  // namespace kvorum::sim
