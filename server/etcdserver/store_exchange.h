#pragma once
// StoreExchange replaces the current store with one built from a snapshot that the leader sent. The
// WAL already records the snapshot, so the received bbolt file or checkpoint is authoritative:
// after a crash at any point, the next start builds the store from it (bootstrap/open_store.h).
//
// If there is enough disk space, and the memory limit has room for a second index, the new store is
// built beside the old one. The old store serves reads until the switch, and reads in progress
// finish on it. Otherwise the old store is removed first, so that a member never needs more than
// two copies of the data and one index. In that case the old store is disowned, client snapshots of
// it are cancelled, running reads finish, watches wait, and new reads fail with a retryable error.
// The leases stay loaded. Once the store has no references, its files are removed and the new store
// is built. If space is still insufficient, the member waits for more.
//
// Threads: Install runs on the apply stage, Step on the maintenance thread, the rest on any thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/calls/local_reads.h"
#include "server/datadir/data_paths.h"
#include "server/memory_limit.h"
#include "server/snapshot/member_database.h"
#include "server/stages/job_stage.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

class StoreExchange final : public Job {
 public:
  // A build that ran out of disk space is retried after this interval, or later if none is freed.
  static constexpr Duration kRetryInterval = std::chrono::seconds(10);
  // Interval between checks for remaining readers of a replaced store.
  static constexpr Duration kRemoveInterval = std::chrono::seconds(1);

  // All pointers must outlive this.
  struct Deps {
    Env* env = nullptr;
    const Clock* clock = nullptr;
    DataPaths paths;
    mvcc::StoreIdentity identity;
    uint64_t reserve_bytes = 0;  // Free space to leave for the WAL.
    ReplicatedState* state = nullptr;
    MemoryLimit* memory = nullptr;
    // Tells components that hold an idle reference to the store to release it.
    std::function<void()> on_store_released;
  };
  explicit StoreExchange(Deps deps) : deps_(std::move(deps)) {}

  // Returns the registry of client snapshots of the current store.
  MemberDatabases& databases() { return databases_; }

  // Installs the received snapshot at `index`. The caller must retry after Unavailable (the old
  // store still has readers) and ResourceExhausted. Other errors come from InstallReceivedDatabase
  // or ReplicatedState::Replace, and the process must exit. Blocks for as long as those calls do.
  Status Install(Index index);

  // Returns true if `index` differs from that of the previous call. Apply stage only.
  bool IsNew(Index index) { return std::exchange(installing_, index) != index; }

  TimePoint Step(TimePoint now) override;

 private:
  // Removes the files of replaced stores that have no readers. Returns false if any store remains.
  bool RemovePrevious();
  StatusOr<bool> HasSpaceForSecondStore(Index index) const;
  StatusOr<bool> HasMemoryForSecondStore(Index index) const;
  Status ReleasePrevious();
  Status Build(Index index);
  Status BuildAlone(Index index);

  const Deps deps_;
  MemberDatabases databases_{OnReadFault};

  // Used only by the apply stage.
  Index installing_;
  // The directory of the store in use, if known. After a failed build, STORE may name another.
  std::string directory_;
  Status refusal_;                   // Error of the last build that ran out of disk space.
  uint64_t refused_with_bytes_ = 0;  // Free space before that build.
  TimePoint retry_at_;

  absl::Mutex mutex_;
  // The lifetimes of replaced stores that may still have readers, and their directories.
  std::vector<std::pair<std::weak_ptr<void>, std::string>> former_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
