#pragma once
// LogTimeline records when recent Raft entries passed through each stage of this member. It exists
// only if tracing is enabled. The stages record one timestamp per batch, and a traced write looks
// up the times of its entry when it completes.
//
// A batch is a run of entries that ends at `last`. Old batches are discarded. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>

#include "base/clock.h"
#include "base/types.h"
#include "server/write_times.h"

namespace kvorum::server {

class LogTimeline {
 public:
  // Number of batches kept per stage. A write normally completes within a few batches.
  static constexpr size_t kBatches = 1024;

  // Records that the raft loop appended the entries up to `last` to the Raft log.
  void OnLogged(Index last, TimePoint now);
  // Records that the WAL stage wrote and synced the entries up to `last`.
  void OnSynced(Index last, TimePoint begun, TimePoint now);
  // Records that the entries up to `last` were committed and passed to the apply stage.
  void OnCommitted(Index last, TimePoint now);

  // Fills `times` with the known timestamps of the entry at `index`.
  void Fill(Index index, WriteTimes* times) const;

 private:
  struct Batch {
    Index last;
    TimePoint begun;
    TimePoint ended;
  };
  using Batches = std::deque<Batch>;

  void Add(const Batch& batch, Batches* batches) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Batch Find(const Batches& batches, Index index) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable absl::Mutex mutex_;
  Batches logged_ ABSL_GUARDED_BY(mutex_);
  Batches synced_ ABSL_GUARDED_BY(mutex_);
  Batches committed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
