#pragma once
// StoreSlot holds the current store. A snapshot from the leader replaces the store, and readers of
// the old one keep it alive until they finish.
//
// If the disk cannot hold both, the old store is removed first
// (server/etcdserver/store_exchange.h). The slot then holds a placeholder, which reports the
// revision and sizes but has no records and is not readable.
//
// Threads: any thread may call the getters; only the apply stage calls the setters. A returned
// store stays valid while it is held but can be superseded at any time, so each read must use a
// single Get.

#include <atomic>
#include <memory>
#include <utility>

#include "mvcc/store/store.h"

namespace kvorum::server {

class StoreSlot {
 public:
  // Returns the store for statistics and for the stages that write. Never returns null.
  std::shared_ptr<mvcc::Store> Get() const { return store_.load(std::memory_order_acquire); }
  // Returns the store for reading records, or null while the slot holds a placeholder.
  std::shared_ptr<mvcc::Store> GetReadable() const {
    return readable_.load(std::memory_order_acquire);
  }
  // Shorthand for a single call, as in slot->Range(...).
  std::shared_ptr<mvcc::Store> operator->() const { return Get(); }

  void Set(std::shared_ptr<mvcc::Store> store) {
    store_.store(store, std::memory_order_release);
    readable_.store(std::move(store), std::memory_order_release);
  }
  void SetPlaceholder(std::shared_ptr<mvcc::Store> placeholder) {
    readable_.store(nullptr, std::memory_order_release);
    store_.store(std::move(placeholder), std::memory_order_release);
  }

 private:
  std::atomic<std::shared_ptr<mvcc::Store>> store_;
  std::atomic<std::shared_ptr<mvcc::Store>> readable_;
};

}  // namespace kvorum::server
