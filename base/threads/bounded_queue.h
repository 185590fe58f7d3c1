#pragma once
// A multi-producer, single-consumer queue between two stages. The consumer pops all items at once.
//
// The queue is bounded by the total cost of its items, in bytes or at 1 per item. When it is full,
// TryPush fails and the producer decides how to apply backpressure. Push ignores the bound. It is
// for items that must not be lost and are bounded in another way, such as acknowledgements of
// queued work.
//
// The first push after a pop wakes the consumer. With Wakeup::kMayWait, the wake-up is deferred
// until the producer flushes its WakeupBatch or another push requests Wakeup::kNow.
//
// InlineHandler enables inline execution. If a WakeupBatch would wake an idle consumer for at most
// `max_items` items, and the batch's InlinePolicy level is at least `needs`, the flushing thread
// calls `handle` itself. The consumer stays blocked in PopAll meanwhile, so the two never run
// concurrently and the consumer's state needs no lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/threads/cond_var.h"
#include "base/threads/wakeup_batch.h"

namespace kvorum {

template <typename T>
class BoundedQueue final : public WakeupBatch::Target {
 public:
  struct InlineHandler {
    size_t max_items = 0;
    InlinePolicy needs = InlinePolicy::kWithoutBlocking;
    std::function<void(std::vector<T>)> handle;
  };

  // `capacity` has the same unit as the costs passed to TryPush and Push.
  explicit BoundedQueue(int64_t capacity, InlineHandler inline_handler = {})
      : capacity_(capacity), inline_handler_(std::move(inline_handler)) {}
  BoundedQueue(const BoundedQueue&) = delete;
  BoundedQueue& operator=(const BoundedQueue&) = delete;

  // Returns false, without moving from `item`, if the queue is full or closed. An empty queue
  // accepts an item larger than its capacity, so that no item is rejected forever.
  [[nodiscard]] bool TryPush(T&& item, int64_t cost = 1, Wakeup wakeup = Wakeup::kNow) {
    bool signal = false;
    {
      absl::MutexLock lock(&mutex_);
      if (closed_ || (cost_ > 0 && cost_ + cost > capacity_)) return false;
      signal = Append(std::move(item), cost, wakeup);
    }
    if (signal) not_empty_.SignalAll();
    return true;
  }
  // Pushes regardless of the capacity. Returns false only if the queue is closed.
  bool Push(T&& item, int64_t cost = 1, Wakeup wakeup = Wakeup::kNow) {
    bool signal = false;
    {
      absl::MutexLock lock(&mutex_);
      if (closed_) return false;
      signal = Append(std::move(item), cost, wakeup);
    }
    if (signal) not_empty_.SignalAll();
    return true;
  }

  // Waits until the queue has items, and returns all of them in order. Returns an empty vector if
  // there are none at `deadline`, after Wake() or after Close(). Only one thread may call this.
  std::vector<T> PopAll(TimePoint deadline = TimePoint::max()) {
    absl::MutexLock lock(&mutex_);
    idle_ = true;
    while (items_.empty() && !closed_ && !woken_ && not_empty_.WaitUntil(mutex_, deadline)) {
    }
    idle_ = false;
    while (running_inline_) not_empty_.Wait(mutex_);
    return Take();
  }
  // Returns all queued items without waiting.
  std::vector<T> TryPopAll() {
    absl::MutexLock lock(&mutex_);
    return Take();
  }

  // Makes the current or the next call to PopAll return.
  void Wake() {
    absl::MutexLock lock(&mutex_);
    woken_ = true;
    not_empty_.SignalAll();
  }
  // Called by WakeupBatch. Wakes the consumer or handles its items inline.
  void WakeIfFilled(InlinePolicy policy) override {
    absl::ReleasableMutexLock lock(&mutex_);
    if (items_.empty() || signalled_) return;
    const bool is_free = idle_ && !woken_ && !running_inline_;
    if (is_free && items_.size() <= inline_handler_.max_items && policy >= inline_handler_.needs) {
      return RunInline();
    }
    signalled_ = true;
    lock.Release();
    not_empty_.SignalAll();
  }
  // Rejects further pushes. PopAll returns the remaining items, and no longer blocks.
  void Close() {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
    not_empty_.SignalAll();
  }
  bool closed() const {
    absl::MutexLock lock(&mutex_);
    return closed_;
  }
  int64_t cost() const {
    absl::MutexLock lock(&mutex_);
    return cost_;
  }

 private:
  // Returns true if the consumer must be signalled. The caller does that after unlocking, because
  // the consumer would otherwise wake only to block on the mutex.
  bool Append(T&& item, int64_t cost, Wakeup wakeup) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    items_.push_back(std::move(item));
    cost_ += cost;
    if (signalled_ || (wakeup == Wakeup::kMayWait && WakeupBatch::Add(this))) return false;
    signalled_ = true;
    return true;
  }
  void RunInline() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    running_inline_ = true;
    std::vector<T> items = Take();
    mutex_.Unlock();
    inline_handler_.handle(std::move(items));
    mutex_.Lock();
    running_inline_ = false;
    if (!idle_) not_empty_.SignalAll();  // The consumer woke meanwhile and waits for this call.
  }
  std::vector<T> Take() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    woken_ = false;
    signalled_ = false;
    cost_ = 0;
    std::vector<T> taken;
    taken.swap(items_);
    return taken;
  }

  const int64_t capacity_;
  const InlineHandler inline_handler_;
  mutable absl::Mutex mutex_;
  CondVar not_empty_;
  std::vector<T> items_ ABSL_GUARDED_BY(mutex_);
  int64_t cost_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  bool signalled_ ABSL_GUARDED_BY(mutex_) = false;  // Already signalled for the queued items.
  bool idle_ ABSL_GUARDED_BY(mutex_) = false;       // The consumer is waiting for items.
  bool running_inline_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum
