#pragma once
// FlushNotifier tracks RocksDB's memtable flushes and background errors, and lets callers wait for
// them.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/status.h"

namespace kvorum::mvcc {

// The callbacks run on RocksDB's threads and must not call the database. Register this listener
// after NoSpaceRecovery, which clears some errors.
class FlushNotifier : public rocksdb::EventListener {
 public:
  // Returns true if a flush has completed since the last call.
  bool TakeFlushed() { return flushed_.exchange(false, std::memory_order_acq_rel); }
  void MarkFlushed() { flushed_.store(true, std::memory_order_release); }
  void SetListener(std::function<void()> listener) ABSL_LOCKS_EXCLUDED(mutex_);

  // Records that all writes up to `last` are on disk.
  void SetFlushed(rocksdb::SequenceNumber last) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the number of background errors so far.
  uint64_t errors() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Waits until all writes up to `last` are on disk. If the error count exceeds `errors` first,
  // returns the latest error.
  Status WaitForFlush(rocksdb::SequenceNumber last, uint64_t errors) ABSL_LOCKS_EXCLUDED(mutex_);

  const char* Name() const override { return "kvorum.FlushNotifier"; }
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override;

 private:
  std::atomic<bool> flushed_{true};
  mutable absl::Mutex mutex_;
  std::function<void()> listener_ ABSL_GUARDED_BY(mutex_);
  rocksdb::SequenceNumber last_flushed_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t errors_ ABSL_GUARDED_BY(mutex_) = 0;
  Status last_error_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
