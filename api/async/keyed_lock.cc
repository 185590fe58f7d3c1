#include "api/async/keyed_lock.h"

namespace kvorum::api {

bool KeyedLock::Guard::Enqueue(std::coroutine_handle<> self) {
  handle_ = self;
  absl::MutexLock lock(&lock_.mutex_);
  std::deque<Guard*>& guards = lock_.guards_[name_];
  guards.push_back(this);
  return guards.size() > 1;
}

bool KeyedLock::Guard::TryLock() {
  absl::MutexLock lock(&lock_.mutex_);
  std::deque<Guard*>& guards = lock_.guards_[name_];
  if (!guards.empty()) return false;
  guards.push_back(this);
  handle_ = std::noop_coroutine();  // The destructor releases the lock if a handle is set.
  return true;
}

KeyedLock::Guard::~Guard() {
  if (!handle_) return;
  Guard* next = nullptr;
  {
    absl::MutexLock lock(&lock_.mutex_);
    const auto it = lock_.guards_.find(name_);
    it->second.pop_front();
    if (it->second.empty()) {
      lock_.guards_.erase(it);
      return;
    }
    next = it->second.front();
  }
  // Resuming inline would nest one stack frame per waiter.
  const std::coroutine_handle<> handle[] = {next->handle_};
  next->loop_.Post(handle);
}

}  // namespace kvorum::api
