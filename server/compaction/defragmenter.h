#pragma once
// Defragmenter is the maintenance job that serves Server::Defragment.
//
// It rewrites SST files one at a time and then sleeps as long as the rewrite took, so writers keep
// at least half of the disk and CPU, and compactions can run in between. A run first waits for
// earlier compactions, because it reclaims the space that they free. If those are blocked by a slow
// reader, it waits at most kReaderGrace. If a snapshot from the leader replaces the store, the run
// continues on the new one, because a checkpoint can hold compacted rows.
//
// There is one run at a time, and a request that arrives during a run joins the next. Step runs on
// the maintenance stage; the other methods are thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "server/compaction/compaction_runner.h"
#include "server/errors.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"
#include "server/waiter.h"

namespace kvorum::server {

class Defragmenter final : public Job {
 public:
  // The polling interval while waiting for compactions and files, and the timeout for slow readers.
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(10);
  static constexpr Duration kReaderGrace = std::chrono::seconds(3);

  struct Options {
    const StoreSlot* store = nullptr;
    CurrentCompactor* compactor = nullptr;
    const Clock* clock = nullptr;
    std::string path;                      // The store's path, for the server log.
    std::function<void()> request_commit;  // Makes the apply stage commit.
    std::function<void()> on_finished;
  };
  // Everything that the options point to must outlive this.
  explicit Defragmenter(Options options) : options_(std::move(options)) {}

  // Does a bounded amount of work.
  TimePoint Step(TimePoint now) override;

  // Completes `waiter` when a run that starts after this call has lowered the reported size.
  void Wait(Waiter* waiter);
  // Called at startup. Schedules a run if it would free at least `threshold_bytes`, and otherwise
  // logs that it is skipped.
  void WantAtStart(uint64_t threshold_bytes);
  bool Abandon(Waiter* waiter);
  // Stops the run, fails all waiters with `error` and rejects new ones.
  void Close(Error error);
  // Accepts waiters again after Close.
  void Reopen();

 private:
  // The sizes that the server log reports for a run.
  struct Sizes {
    int64_t total = 0;
    int64_t in_use = 0;
  };

  // Starts a run for the waiting requests. Returns false if there are none.
  bool Begin(TimePoint now);
  bool HeldUp(TimePoint now);
  TimePoint RewriteOne(TimePoint now);
  // Fails the run for lack of disk space.
  TimePoint GiveUp(TimePoint now, const Status& status);
  void End(Error error);
  Sizes SizesNow() const;

  const Options options_;

  // State of the current run. Accessed only by the maintenance stage.
  bool running_ = false;
  uint64_t generation_ = 0;  // Identifies the store at the start of the current step.
  TimePoint began_;
  TimePoint readers_only_since_;
  Sizes before_;

  absl::Mutex mutex_;
  std::vector<Waiter*> next_ ABSL_GUARDED_BY(mutex_);     // Waiters for the next run.
  std::vector<Waiter*> waiting_ ABSL_GUARDED_BY(mutex_);  // Waiters for the current run.
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
