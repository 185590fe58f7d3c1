#pragma once
// StoreSlot holds the current store. A snapshot from the leader replaces the store, and readers of
// the old one keep it alive until they finish.
//
// If the disk or the memory limit cannot hold both, the old store is removed first
// (server/etcdserver/store_exchange.h). The slot then holds a placeholder, which reports the
// revision and sizes but has no records and is not readable.
//
// Threads: any thread may call the getters; only the apply stage calls the setters. A returned
// store stays valid while it is held but can be superseded at any time, so each read must use a
// single Get. The getters write no cache line that threads share.

#include <absl/base/thread_annotations.h>

#include <memory>
#include <utility>

#include "base/sharded.h"
#include "base/threads/sharded_mutex.h"
#include "mvcc/store/store.h"

namespace kvorum::server {

class StoreSlot {
 public:
  // Returns the store for statistics and for the stages that write. Never returns null.
  std::shared_ptr<mvcc::Store> Get() const {
    ShardedReaderLock lock(&mutex_);
    return store_.local();
  }
  // Returns the store for reading records, or null while the slot holds a placeholder.
  std::shared_ptr<mvcc::Store> GetReadable() const {
    ShardedReaderLock lock(&mutex_);
    return readable_ ? store_.local() : nullptr;
  }
  // Returns a pointer that expires with the store. A weak_ptr made from Get may expire sooner.
  std::weak_ptr<mvcc::Store> GetWeak() const {
    ShardedReaderLock lock(&mutex_);
    return store_.weak();
  }
  // Shorthand for a single call, as in slot->Range(...).
  std::shared_ptr<mvcc::Store> operator->() const { return Get(); }

  void Set(std::shared_ptr<mvcc::Store> store) { Replace(std::move(store), /*readable=*/true); }
  void SetPlaceholder(std::shared_ptr<mvcc::Store> placeholder) {
    Replace(std::move(placeholder), /*readable=*/false);
  }

 private:
  void Replace(std::shared_ptr<mvcc::Store> store, bool readable) {
    ShardedPtr<mvcc::Store> other(std::move(store));  // Releases the old store after the lock.
    ShardedWriterLock lock(&mutex_);
    std::swap(store_, other);
    readable_ = readable;
  }

  mutable ShardedMutex mutex_;
  ShardedPtr<mvcc::Store> store_ ABSL_GUARDED_BY(mutex_);
  bool readable_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
