#include "server/stages/read_pool.h"

#include <algorithm>
#include <thread>
#include <utility>

namespace kvorum::server {

void LowPriorityPacer::OnClientRead(TimePoint now) {
  absl::MutexLock lock(&mutex_);
  client_until_ = now + kClientGap;
}

// Sleeps accumulate, so concurrent snapshots together get the share of one.
void LowPriorityPacer::OnLowPriorityWork(TimePoint begin, TimePoint end) {
  absl::MutexLock lock(&mutex_);
  if (begin > client_until_) return;
  paused_until_ = std::max(paused_until_, end) + std::min(kPauseFactor * (end - begin), kMaxSleep);
}

TimePoint LowPriorityPacer::paused_until() const {
  absl::MutexLock lock(&mutex_);
  return paused_until_;
}

void ReadPool::Start(size_t cpus) {
  constexpr size_t kMinThreads = 2;  // One thread can run while another waits for the disk.
  constexpr size_t kMaxThreads = 32;
  constexpr size_t kMaxLowPriorityThreads = 4;
  started_ = true;
  const size_t threads = std::clamp(cpus, kMinThreads, kMaxThreads);
  urgent_.Start(threads);
  short_.Start(threads);
  low_priority_.Start(std::min(threads, kMaxLowPriorityThreads),
                      {.name = "read-yielding", .low_priority = true});
}

void ReadPool::Stop() {
  urgent_.Stop();
  short_.Stop();
  low_priority_.Stop();
}

bool ReadPool::Run(std::function<void()> work) {
  // The single thread of a manually stepped server must never sleep.
  if (started_) pace_.OnClientRead(SystemClock().Now());
  return RunOn(urgent_, std::move(work));
}

bool ReadPool::RunShort(std::function<void()> work) {
  if (started_) pace_.OnClientRead(SystemClock().Now());
  return RunOn(short_, std::move(work));
}

bool ReadPool::RunLowPriority(std::function<void()> work) {
  return RunOn(low_priority_, [this, work = std::move(work)] {
    std::this_thread::sleep_until(pace_.paused_until());
    const TimePoint begin = SystemClock().Now();
    work();
    pace_.OnLowPriorityWork(begin, SystemClock().Now());
  });
}

bool ReadPool::RunOn(WorkerPool& pool, std::function<void()> work) {
  if (started_) return pool.Run(std::move(work));
  work();
  return true;
}

}  // namespace kvorum::server
