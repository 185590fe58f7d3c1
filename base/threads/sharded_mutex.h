#pragma once
// ShardedMutex is a reader-writer lock whose readers write no shared cache line.
//
// A reader increments the counter of its shard (base/sharded.h), and then checks that there is no
// writer. A writer announces itself, and then waits until all counters are zero. These operations
// are sequentially consistent, so at least one of the two sees the other. A reader that sees a
// writer withdraws, and waits on the mutex that serializes the writers.
//
// A waiting writer blocks new readers, so the lock is not reentrant, not even for readers. A writer
// reads one cache line per shard in use. Unlike absl::Mutex, the lock must not be destroyed while
// another thread may still be releasing it.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>

#include "base/sharded.h"

namespace kvorum {

class ABSL_LOCKABLE ShardedMutex {
 public:
  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION();
  void Unlock() ABSL_UNLOCK_FUNCTION();

  // A reader must release the lock on the thread that acquired it.
  void ReaderLock() ABSL_SHARED_LOCK_FUNCTION();
  void ReaderUnlock() ABSL_UNLOCK_FUNCTION();

 private:
  enum class Writer { kNone, kActive, kAsleep };
  using Readers = std::atomic<uint32_t>;  // Also the futex word on which a writer sleeps.

  bool TryEnter(Readers& readers);
  void Leave(Readers& readers);
  void AwaitNoReaders(Readers& readers);

  Sharded<Readers> readers_;
  std::atomic<Writer> writer_ = Writer::kNone;
  absl::Mutex writer_mutex_;  // Held exclusively while `writer_` is not kNone.
};

class ABSL_SCOPED_LOCKABLE ShardedWriterLock {
 public:
  explicit ShardedWriterLock(ShardedMutex* mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex)
      : mutex_(mutex) {
    mutex_->Lock();
  }
  ShardedWriterLock(const ShardedWriterLock&) = delete;
  ~ShardedWriterLock() ABSL_UNLOCK_FUNCTION() { mutex_->Unlock(); }

 private:
  ShardedMutex* const mutex_;
};

class ABSL_SCOPED_LOCKABLE ShardedReaderLock {
 public:
  explicit ShardedReaderLock(ShardedMutex* mutex) ABSL_SHARED_LOCK_FUNCTION(mutex) : mutex_(mutex) {
    mutex_->ReaderLock();
  }
  ShardedReaderLock(const ShardedReaderLock&) = delete;
  ~ShardedReaderLock() ABSL_UNLOCK_FUNCTION() { mutex_->ReaderUnlock(); }

 private:
  ShardedMutex* const mutex_;
};

}  // namespace kvorum
