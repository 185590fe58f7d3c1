#include "api/http/gateway/call_slots.h"

namespace kvorum::api {

bool CallSlots::Enqueue(Waiter waiter) {
  absl::MutexLock lock(&mutex_);
  if (closed_) return false;
  if (taken_ < limit_) {
    ++taken_;
    return false;
  }
  waiters_.push_back(waiter);
  return true;
}

void CallSlots::Release() {
  if (limit_ == 0) return;
  absl::MutexLock lock(&mutex_);
  if (waiters_.empty()) {
    --taken_;
    return;
  }
  const Waiter next = waiters_.front();
  waiters_.pop_front();
  next.loop->Post({&next.handle, 1});
}

void CallSlots::Close() {
  absl::MutexLock lock(&mutex_);
  closed_ = true;
  for (const Waiter& waiter : waiters_) waiter.loop->Post({&waiter.handle, 1});
  waiters_.clear();
}

}  // namespace kvorum::api
