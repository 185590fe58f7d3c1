#include "base/threads/worker_pool.h"

#include <pthread.h>

#include <utility>

#include "base/threads/low_priority_thread.h"

namespace kvorum {

void WorkerPool::Start(size_t threads, Priority priority) {
  {
    absl::MutexLock lock(&mutex_);
    running_ = true;
  }
  for (size_t i = 0; i < threads; ++i) threads_.emplace_back([this, priority] { Loop(priority); });
}

bool WorkerPool::Run(std::function<void()> work) {
  absl::MutexLock lock(&mutex_);
  if (!running_ || queue_.size() >= queue_length_) return false;
  queue_.push_back(std::move(work));
  not_empty_.Signal();
  return true;
}

void WorkerPool::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    running_ = false;
    not_empty_.SignalAll();
  }
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

void WorkerPool::Loop(Priority priority) {
  pthread_setname_np(pthread_self(), priority == Priority::kClient ? "read" : "read-yielding");
  if (priority == Priority::kLow) LowerThreadPriority();
  while (true) {
    std::function<void()> work;
    {
      absl::MutexLock lock(&mutex_);
      while (queue_.empty() && running_) not_empty_.Wait(&mutex_);
      if (queue_.empty()) return;
      work = std::move(queue_.front());
      queue_.pop_front();
    }
    work();
  }
}

}  // namespace kvorum
