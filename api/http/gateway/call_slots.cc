#include "api/http/gateway/call_slots.h"

#include <algorithm>

namespace kvorum::api {

bool CallSlots::Enqueue(Waiter waiter) {
  const bool cancelled = waiter.call->cancelled();
  absl::MutexLock lock(&mutex_);
  if (closed_) return false;
  if (taken_ < limit_) {
    ++taken_;
    return false;
  }
  *waiter.withdrawn = cancelled;
  if (!cancelled) waiters_.push_back(waiter);
  return !cancelled;
}

void CallSlots::Cancel(LocalCall* call) {
  call->Cancel();
  if (limit_ == 0) return;
  absl::MutexLock lock(&mutex_);
  const auto waiter = std::ranges::find(waiters_, call, &Waiter::call);
  if (waiter == waiters_.end()) return;
  *waiter->withdrawn = true;
  waiter->loop->Post({&waiter->handle, 1});
  waiters_.erase(waiter);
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
