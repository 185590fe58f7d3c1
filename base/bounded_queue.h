#pragma once
// The queue between two stages: any number of producers, one consumer that takes everything at
// once.
//
// Bounded by a total cost (bytes, or 1 an item); what a full queue means is the producer's
// business: TryPush says no and the item stays with the caller. Push ignores the bound, for items
// that must not be lost and are bounded by other means (acknowledgements of work already queued).
// The consumer is woken by the first push since it last took everything; a push whose wake-up may
// wait leaves that to the producer's WakeupBatch, or to the next push that does not.
//
// A consumer may have a stand-in: where a WakeupBatch would wake it for a few items, the batch's
// thread handles them instead, if it offers the help that they need. The consumer stays in PopAll
// meanwhile, so the two never run at once and its state needs no lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/cond_var.h"
#include "base/wakeup_batch.h"

namespace kvorum {

template <typename T>
class BoundedQueue final : public WakeupBatch::Target {
 public:
  struct StandIn {
    size_t most_items = 0;
    Help needs = Help::kWithoutBlocking;
    std::function<void(std::vector<T>)> handle;
  };

  // `capacity` in the unit of the costs given to Push.
  explicit BoundedQueue(int64_t capacity, StandIn stand_in = {})
      : capacity_(capacity), stand_in_(std::move(stand_in)) {}
  BoundedQueue(const BoundedQueue&) = delete;
  BoundedQueue& operator=(const BoundedQueue&) = delete;

  // False, with `item` untouched, when the queue is full or closed. An item larger than the whole
  // capacity is taken when the queue is empty, so that nothing is stuck for ever.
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
  // False only when closed.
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

  // Everything queued, in order; waits for something until `deadline`. Empty on timeout, on Wake()
  // and when closed and drained. One consumer only.
  std::vector<T> PopAll(TimePoint deadline = TimePoint::max()) {
    absl::MutexLock lock(&mutex_);
    idle_ = true;
    while (items_.empty() && !closed_ && !woken_ && not_empty_.WaitUntil(mutex_, deadline)) {
    }
    idle_ = false;
    while (standing_in_) not_empty_.Wait(mutex_);
    return Take();
  }
  // Takes the elements that are there now, without waiting.
  std::vector<T> TryPopAll() {
    absl::MutexLock lock(&mutex_);
    return Take();
  }

  // Makes a waiting (or the next) PopAll return.
  void Wake() {
    absl::MutexLock lock(&mutex_);
    woken_ = true;
    not_empty_.SignalAll();
  }
  // For a WakeupBatch.
  void WakeIfFilled(Help help) override {
    absl::ReleasableMutexLock lock(&mutex_);
    if (items_.empty() || signalled_) return;
    if (items_.size() <= stand_in_.most_items && idle_ && !woken_ && !standing_in_) {
      if (help >= stand_in_.needs) return RunStandIn();
      if (WakeupBatch::HandBack(this)) return;
    }
    signalled_ = true;
    lock.Release();
    not_empty_.SignalAll();
  }
  // No more pushes; PopAll still hands out what is left, then returns empty at once.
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
  // True: the consumer is to be signalled, once the lock is given back; it would run into it
  // otherwise, and sleep again.
  bool Append(T&& item, int64_t cost, Wakeup wakeup) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    items_.push_back(std::move(item));
    cost_ += cost;
    if (signalled_ || (wakeup == Wakeup::kMayWait && WakeupBatch::Add(this))) return false;
    signalled_ = true;
    return true;
  }
  void RunStandIn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    standing_in_ = true;
    std::vector<T> items = Take();
    mutex_.Unlock();
    stand_in_.handle(std::move(items));
    mutex_.Lock();
    standing_in_ = false;
    if (!idle_) not_empty_.SignalAll();  // it has woken meanwhile, and waits for its turn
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
  const StandIn stand_in_;
  mutable absl::Mutex mutex_;
  CondVar not_empty_;
  std::vector<T> items_ ABSL_GUARDED_BY(mutex_);
  int64_t cost_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  bool signalled_ ABSL_GUARDED_BY(mutex_) = false;  // for what is queued now
  bool idle_ ABSL_GUARDED_BY(mutex_) = false;       // the consumer waits for items
  bool standing_in_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum
