#include "mvcc/backend/engine/flush_gate.h"

#include <utility>

#include "mvcc/backend/files/reserving_file_system.h"

namespace kvorum::mvcc {

void FlushGate::SetBarrier(FlushBarrier barrier) {
  absl::MutexLock lock(&mutex_);
  barrier_ = std::move(barrier);
}

// RocksDB calls this on the thread that then creates the file. Unlike OnFlushBegin, it is not
// skipped while the database closes.
void FlushGate::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) {
  if (file.reason == rocksdb::TableFileCreationReason::kCompaction) return;
  FlushBarrier barrier;
  {
    absl::MutexLock lock(&mutex_);
    barrier = barrier_;
  }
  RefuseTablesHere(barrier && !barrier(latest_.load()));
}

// RocksDB also calls this after a failure.
void FlushGate::OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) {
  if (file.reason != rocksdb::TableFileCreationReason::kCompaction) RefuseTablesHere(false);
}

}  // namespace kvorum::mvcc
