#pragma once
// NoSpaceRecovery recovers RocksDB from a full disk, and keeps RocksDB from filling the disk
// further.
//
// RocksDB stops accepting writes when a memtable flush fails. Its automatic recovery waits until 64
// MiB are free, and after one failed compaction it requires twice the input size for every
// compaction. An operator could then not free space with an MVCC compaction. Automatic recovery is
// therefore disabled. Instead, the next write resumes RocksDB and flushes the memtables if they may
// fit.
//
// A background compaction is refused unless the free space covers its whole input. It would
// otherwise fill the disk completely, fail, and restart a second later.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc {

class NoSpaceRecovery : public rocksdb::EventListener {
 public:
  // `env` must outlive this.
  NoSpaceRecovery(Env& env, std::string directory) : env_(env), directory_(std::move(directory)) {}

  // Returns true if RocksDB has stopped for lack of disk space.
  bool stopped() const { return stopped_.load(std::memory_order_acquire); }
  // Resumes RocksDB, if it has stopped, and flushes its memtables. Returns ResourceExhausted if
  // there is not enough space yet, or if other work that may run out of space is still running.
  // Thread-safe.
  Status Resume(rocksdb::DB& db) ABSL_LOCKS_EXCLUDED(work_mutex_);
  // Must be held during a manual compaction.
  absl::Mutex& work_mutex() ABSL_LOCK_RETURNED(work_mutex_) { return work_mutex_; }
  // See Backend::BytesLeft.
  StatusOr<int64_t> BytesLeft(rocksdb::DB& db) const;

  const char* Name() const override { return "kvorum.FullDisk"; }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* auto_recovery) override {
    *auto_recovery = false;
  }
  void OnMemTableSealed(const rocksdb::MemTableInfo&) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override;
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override;
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override;

 private:
  Status ResumeExclusively(rocksdb::DB& db) ABSL_EXCLUSIVE_LOCKS_REQUIRED(work_mutex_);
  // Sets next_attempt_ after a failed attempt to resume.
  void BackOff() ABSL_EXCLUSIVE_LOCKS_REQUIRED(work_mutex_);
  // Logs a warning, at most once per minute.
  void ReportRefusedMerge(uint64_t needed, uint64_t free);

  Env& env_;
  const std::string directory_;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> writes_held_up_ = false;

  absl::Mutex work_mutex_;
  // Free bytes at the last attempt to resume if it failed, otherwise 0.
  uint64_t tried_with_ ABSL_GUARDED_BY(work_mutex_) = 0;
  // When the current series of failed attempts to resume began.
  std::optional<TimePoint> failing_since_ ABSL_GUARDED_BY(work_mutex_);
  TimePoint next_attempt_ ABSL_GUARDED_BY(work_mutex_);
  absl::Mutex report_mutex_;
  TimePoint next_report_ ABSL_GUARDED_BY(report_mutex_);
};

}  // namespace kvorum::mvcc
