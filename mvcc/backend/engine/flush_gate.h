#pragma once
// FlushGate implements Backend::SetFlushBarrier for RocksDB.
//
// RocksDB's own WAL is disabled, so a commit reaches the disk only in the SST file of a flush. The
// gate holds every flush, including automatic ones, before it creates that file. Its memtables are
// sealed by then, so the latest commit is an upper bound for their contents. RocksDB holds no lock
// at that point, so writes, reads and compactions continue.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/listener.h>

#include <atomic>

#include "base/types.h"
#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

class FlushGate : public rocksdb::EventListener {
 public:
  void SetBarrier(FlushBarrier barrier);
  // Must be called before the commit of `index` is written to a memtable.
  void OnCommit(Index index) {
    if (index > latest_.load()) latest_.store(index);
  }

  const char* Name() const override { return "kvorum.FlushGate"; }
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override;

 private:
  std::atomic<Index> latest_;
  absl::Mutex mutex_;
  FlushBarrier barrier_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
