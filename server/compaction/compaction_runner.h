#pragma once
// CompactionRunner is the maintenance job that drives the store's Compactor and completes the
// requests that wait for a physical compaction.
//
// The Compactor is held back until the watch stage has processed the compaction, because that stage
// may still need the compacted rows. Step runs on the maintenance stage; the other methods are
// thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "mvcc/store/compaction.h"
#include "server/config.h"
#include "server/errors.h"
#include "server/space/disk_space_guard.h"
#include "server/stages/apply_stage.h"
#include "server/stages/job_stage.h"
#include "server/state/replicated_state.h"
#include "server/state/store_slot.h"
#include "server/waiter.h"

namespace kvorum::server {

// Owns the Compactor of the current store. When the store is replaced, requests that waited for a
// compaction of the old one wait for the new one, because a checkpoint can hold compacted rows.
// Used only on the maintenance stage.
class CurrentCompactor {
 public:
  // Both must outlive this.
  CurrentCompactor(const StoreSlot& slot, const Clock& clock, size_t batch_limit)
      : slot_(slot), clock_(clock), batch_limit_(batch_limit) {}

  // Returns the compactor, and creates a new one if the store has been replaced.
  mvcc::Compactor& Get() {
    if (std::shared_ptr<mvcc::Store> now = slot_.Get(); now != store_) {
      compactor_ = std::make_unique<mvcc::Compactor>(*now, clock_, batch_limit_);
      store_ = std::move(now);  // May destroy the old store, now that its compactor is gone.
      ++generation_;
    }
    return *compactor_;
  }
  // Returns the number of stores that Get has seen.
  uint64_t generation() const { return generation_; }

 private:
  const StoreSlot& slot_;
  const Clock& clock_;
  const size_t batch_limit_;
  std::shared_ptr<mvcc::Store> store_;
  std::unique_ptr<mvcc::Compactor> compactor_;
  uint64_t generation_ = 0;
};

class CompactionRunner final : public Job {
 public:
  // Polling interval while waiting for readers, the watch stage, flushes and commits.
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(10);
  static constexpr Duration kFullDiskInterval = std::chrono::seconds(1);

  // `config` sets the batch size and the sleep after each batch and each rewritten SST file. By
  // default, compaction runs half of the time. All other arguments must outlive this.
  CompactionRunner(const Config& config, ReplicatedState& state, const Clock& clock,
                   ApplyStage& apply, DiskSpaceGuard& space,
                   mvcc::Compactor::FinishCheck may_finish);

  // Does a bounded amount of work.
  TimePoint Step(TimePoint now) override;
  CurrentCompactor& compactor() { return compactor_; }

  // Completes `waiter` when every compaction applied so far has finished. If the disk is full, the
  // waiter fails with kDiskFull and the compaction resumes once there is space.
  void Wait(Waiter* waiter);
  bool Abandon(Waiter* waiter);
  // Fails all waiters with `error` and rejects new ones.
  void Close(Error error);
  // Accepts waiters again after Close.
  void Reopen();

 private:
  struct Waiting {
    Revision revision;
    Waiter* waiter;
  };
  // Resumes the waiters for whose revision `is_done` returns true.
  void Resume(const std::function<bool(Revision)>& is_done, Error error = Error::kOk);
  TimePoint AwaitFreeSpace(TimePoint now, const Status& status);

  const StoreSlot& store_;
  const mvcc::WatchableStore& watches_;
  const Clock& clock_;
  const Duration rest_;
  CurrentCompactor compactor_;
  uint64_t generation_ = 0;  // Identifies the store that was compacted last.
  CombinedPauses pauses_;
  TimePoint paused_until_;
  ApplyStage& apply_;
  DiskSpaceGuard& space_;
  const mvcc::Compactor::FinishCheck may_finish_;
  bool waits_for_space_ = false;

  absl::Mutex mutex_;
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
