#pragma once
// Writer is the stage that writes the audit log, so that no other thread waits for its disk.
//
// Records wait in a bounded queue and are written in batches. A record that does not fit, or whose
// batch fails, is counted and becomes part of a gap. A gap is written before any later record, and
// is retried until it is durable. Thread-safe, except that Step and WriteQueued are for one thread
// at a time.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics/metrics.h"
#include "base/threads/cond_var.h"
#include "features/audit/log_file.h"
#include "features/audit/log_stream.h"
#include "features/audit/options.h"
#include "features/audit/record.h"
#include "server/io_activity.h"
#include "server/stages/stage.h"

namespace kvorum::audit {

class Writer final : public server::Stage {
 public:
  // How long a record waits for others to join its batch.
  static constexpr Duration kBatchDelay = std::chrono::milliseconds(20);
  // The interval between syncs that no request waits for, and between attempts to write a gap.
  static constexpr Duration kSyncInterval = std::chrono::seconds(1);

  // Reads and denials may fill only a quarter of the queue, so that they cannot displace changes.
  enum class Priority { kLow, kHigh };
  // Runs on the stage's thread, and must not block.
  using OnDurable = std::function<void(bool durable)>;

  // The first three arguments must outlive this object.
  Writer(Env& env, const Clock& clock, const Options& options, size_t queue_bytes);

  void Append(const Record& record, Priority priority = Priority::kHigh);
  // Syncs `record` without delay, and then calls `done`, which holds `held_bytes` of memory.
  // Callbacks run in order. Returns false and does nothing if the queue is half full. A failure
  // is not counted as a loss, because the caller then rejects its request.
  [[nodiscard]] bool AppendDurably(const Record& record, size_t held_bytes, OnDurable done);
  // `reason` must be a string literal.
  void AddGap(std::string_view reason, const Gap& gap);
  // Blocks until the records that are queued now have been written or lost, or until `deadline`.
  // Returns the gaps that the files do not show yet, including records that still wait.
  Gaps AwaitWritten(TimePoint deadline);

  // Writes the queued gaps and records as one batch. `sync` forces a sync.
  Status WriteQueued(bool sync);
  bool Step(server::Wait wait) override;
  void Wake() override;
  void CollectMetrics(metrics::Samples* samples) const;

  struct Errors {
    Status last;  // OK if a record has been written since.
    uint64_t count = 0;
  };
  Errors errors() const;
  const server::IoActivity& activity() const { return activity_; }

 private:
  struct Batch {
    std::string lines;
    size_t cost = 0;
    Gap span;  // The gap that the loss of `lines` would leave.
    std::vector<OnDurable> waiters;
    Gaps gaps;  // They are written before `lines`.
    // The records that found the queue full. Their gap follows `lines`, which are all older,
    // because a search ends at the first change that precedes its revisions.
    Gap overflow;
  };

  void Enqueue(const Record& record, RecordLine line, WallTime now, size_t held_bytes)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteBy(TimePoint due) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Writes the batch. On failure, sets `*lost` to the records that may be lost.
  Status Write(Batch& batch, bool sync, Gap* lost);
  // Adds a gap to `gaps` if another process has taken records away from the current file.
  Status CheckFile(Gaps* gaps);
  void Account(const Batch& batch, const Status& status, const Gap& lost);

  Env& env_;
  const Clock& clock_;
  const Options& options_;
  const size_t queue_bytes_;
  server::IoActivity activity_;

  // Accessed only by the stage.
  LogFile file_;
  std::optional<LogStream> stream_;  // If set, it takes the place of the file.
  Revision newest_revision_;         // The highest revision of a record or a gap so far.
  Gap unsynced_;
  bool failing_ = false;
  TimePoint sync_at_ = TimePoint::max();

  mutable absl::Mutex mutex_;
  CondVar work_;
  CondVar written_;
  Batch queued_ ABSL_GUARDED_BY(mutex_);
  // The gaps and the extent of the batch that is being written, until a search can read it.
  Gaps writing_ ABSL_GUARDED_BY(mutex_);
  TimePoint write_at_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t batches_begun_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t batches_ended_ ABSL_GUARDED_BY(mutex_) = 0;
  // The beginning of a line up to the decimal point, which changes once a second.
  std::string time_prefix_ ABSL_GUARDED_BY(mutex_);
  WallTime prefix_second_ ABSL_GUARDED_BY(mutex_) = WallTime::min();
  Errors errors_ ABSL_GUARDED_BY(mutex_);
  uint64_t records_total_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t lost_total_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t rejected_total_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t gaps_total_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::audit
