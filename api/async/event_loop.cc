#include "api/async/event_loop.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>

#include "base/check.h"

namespace kvorum::api {
namespace {

constexpr int kEventsARound = 256;
constexpr int kForever = -1;
// A timer may fire this much late while a thread runs a stage inline. An earlier timeout would
// reprogram the CPU's timer, which is expensive in a virtual machine.
constexpr int kLeastMillisecondsAway = 10;
constexpr size_t kWorthAWakeup = 256;  // Number of ready coroutines.

void WriteEvent(int fd) { CHECK(eventfd_write(fd, 1) == 0) << strerror(errno); }

// Rounds up, so that a timer does not fire early and the thread does not spin.
int MillisecondsUntil(TimePoint time) {
  constexpr Duration kMost = std::chrono::hours(1);
  const Duration left = std::clamp(time - SystemClock().Now(), Duration::zero(), kMost);
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count());
}

}  // namespace

CallQueue::CallQueue(Options options)
    : options_(std::move(options)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  CHECK(epoll_ >= 0 && wake_ >= 0) << strerror(errno);
  // Each write is a new edge, so the 64-bit counter never needs to be read.
  epoll_event event = {.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event) == 0) << strerror(errno);
  if (options_.second_thread) turn_.emplace(epoll_);
}

CallQueue::~CallQueue() {
  CHECK(threads_.empty()) << "Finish() was not called";
  close(epoll_);
  close(wake_);
}

void CallQueue::Start() {
  for (int i = 0; i < (turn_ ? 2 : 1); ++i) {
    std::thread& thread = threads_.emplace_back([this] { Run(); });
    pthread_setname_np(thread.native_handle(), options_.thread_name.c_str());
  }
}

bool CallQueue::AwaitIdle(Duration patience) {
  const TimePoint deadline = SystemClock().Now() + std::min(patience, kLongestWait);
  absl::MutexLock lock(&mutex_);
  while (holds_ > 0 && idle_.WaitUntil(mutex_, deadline)) {
  }
  return holds_ == 0;
}

void CallQueue::Finish() {
  {
    absl::MutexLock lock(&mutex_);
    finishing_ = true;
    WakeIfAsleep();
  }
  if (threads_.empty()) Run();  // never started
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

// ---- The thread ---------------------------------------------------------------------------------

void CallQueue::Run() {
  while (!turn_ || turn_->Take()) {
    WakeupBatch::Target* const target = Poll();
    if (target == nullptr) break;
    target->WakeIfFilled(Help::kAny);
  }
  if (turn_) turn_->End();
}

WakeupBatch::Target* CallQueue::Poll() {
  WakeupBatch wakeups;
  std::vector<Ready> batch;
  std::array<epoll_event, kEventsARound> events;
  while (const std::optional<int> patience = Take(&batch)) {
    for (const Ready& ready : batch) {
      ready.tag != nullptr ? ready.tag->Complete(ready.ok) : ready.handle.resume();
      Count(wakeups);
    }
    batch.clear();
    if (*patience != 0) {
      WakeupBatch::Target* const target = wakeups.FlushButOne();
      if (target != nullptr && LeaveFor(target, *patience)) return target;
    }
    const bool polls = *patience != 0 || !watched_.empty();
    const int n = polls ? epoll_wait(epoll_, events.data(), kEventsARound, *patience) : 0;
    CHECK(n >= 0 || errno == EINTR) << strerror(errno);
    if (*patience != 0 && !watched_.empty()) MarkAwake();
    for (int i = 0; i < n; ++i) {
      const epoll_event& event = events[static_cast<size_t>(i)];
      if (event.data.ptr == nullptr) continue;  // a wake-up
      static_cast<Watched*>(event.data.ptr)->OnEvents(event.events);
      Count(wakeups);
    }
    unwatched_.clear();
  }
  return nullptr;
}

bool CallQueue::LeaveFor(WakeupBatch::Target* target, int patience) {
  std::optional<Duration> until_alarm;
  if (patience != kForever) {
    until_alarm = std::chrono::milliseconds(std::max(patience, kLeastMillisecondsAway));
  }
  if (turn_ && turn_->Leave(until_alarm)) return true;
  target->WakeIfFilled(Help::kNone);
  return false;
}

// `asleep_` is set before the last flush, so work that the flush posts here wakes the loop.
std::optional<int> CallQueue::Take(std::vector<Ready>* batch) {
  absl::MutexLock lock(&mutex_);
  asleep_ = false;
  const auto free = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !standing_in_; };
  mutex_.Await(absl::Condition(&free));
  if (!alarms_.empty()) RingAlarms();
  if (!ready_.empty()) {
    batch->swap(ready_);
    return 0;
  }
  if (finishing_ && holds_ == 0 && alarms_.empty() && watched_.empty()) return std::nullopt;
  asleep_ = true;
  return alarms_.empty() ? kForever : MillisecondsUntil(alarms_.begin()->first);
}

// Avoids a needless eventfd write when socket handlers post work.
void CallQueue::MarkAwake() {
  absl::MutexLock lock(&mutex_);
  asleep_ = false;
}

void CallQueue::RingAlarms() {
  const TimePoint now = SystemClock().Now();
  while (!alarms_.empty() && alarms_.begin()->first <= now) {
    Alarm* const alarm = alarms_.begin()->second;
    alarms_.erase(alarms_.begin());
    ready_.push_back({.handle = {}, .tag = std::exchange(alarm->tag_, nullptr), .ok = true});
  }
}

void CallQueue::Count(WakeupBatch& wakeups) {
  if (++since_flush_ < options_.completions_between_flushes) return;
  since_flush_ = 0;
  wakeups.Flush();
}

bool CallQueue::Watch(int fd, std::shared_ptr<Watched> watched) {
  CHECK(!options_.stand_in) << "events of sockets would be told beside a stand-in";
  epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                       .data = {.ptr = watched.get()}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0) return false;
  watched_[fd] = std::move(watched);
  return true;
}

void CallQueue::Unwatch(int fd) {
  CHECK(epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr) == 0) << strerror(errno);
  const auto it = watched_.find(fd);
  unwatched_.push_back(std::move(it->second));
  watched_.erase(it);
}

// ---- Any thread ---------------------------------------------------------------------------------

void CallQueue::Resume(std::span<const std::coroutine_handle<>> batch) {
  if (batch.size() > options_.direct_resumes) {
    Post(batch);
    return;
  }
  for (const std::coroutine_handle<> handle : batch) handle.resume();
}

void CallQueue::Post(std::span<const std::coroutine_handle<>> batch) {
  absl::MutexLock lock(&mutex_);
  for (const std::coroutine_handle<> handle : batch) ready_.push_back({.handle = handle});
  WakeIfAsleep();
}

void CallQueue::Post(Tag* tag, bool ok) {
  absl::MutexLock lock(&mutex_);
  ready_.push_back({.handle = {}, .tag = tag, .ok = ok});
  WakeIfAsleep();
}

void CallQueue::PostInBatch(std::coroutine_handle<> handle) {
  absl::MutexLock lock(&mutex_);
  ready_.push_back({.handle = handle});
  if (asleep_ && !in_batch_ && WakeupBatch::Add(this)) {
    in_batch_ = true;
    ++holds_;
  }
  if (!in_batch_ || ready_.size() >= kWorthAWakeup) WakeIfAsleep();
}

// Writes the eventfd outside the lock, which the woken thread would immediately contend for.
void CallQueue::WakeIfFilled(Help help) {
  absl::ReleasableMutexLock lock(&mutex_);
  in_batch_ = false;
  if (options_.stand_in && help != Help::kNone && asleep_ && !standing_in_) StandIn();
  const bool wakes = !ready_.empty() && std::exchange(asleep_, false);
  lock.Release();
  if (wakes) WriteEvent(wake_);
  Release();
}

// Only coroutines from PostInBatch can be ready, because any other work has woken the thread.
void CallQueue::StandIn() {
  const std::vector<Ready> batch = std::exchange(ready_, {});
  standing_in_ = true;
  mutex_.Unlock();
  for (const Ready& ready : batch) ready.handle.resume();
  mutex_.Lock();
  standing_in_ = false;
}

void CallQueue::WakeIfAsleep() {
  if (std::exchange(asleep_, false)) WriteEvent(wake_);
}

void CallQueue::Acquire() {
  absl::MutexLock lock(&mutex_);
  ++holds_;
}

void CallQueue::Release() {
  absl::MutexLock lock(&mutex_);
  CHECK_GT(holds_, 0);
  if (--holds_ > 0) return;
  idle_.SignalAll();
  if (finishing_) WakeIfAsleep();
}

// ---- Alarms -------------------------------------------------------------------------------------

void Alarm::Set(CallQueue* queue, TimePoint time, Tag* tag) {
  queue_ = queue;
  absl::MutexLock lock(&queue->mutex_);
  CHECK(tag_ == nullptr) << "an alarm rings for one at a time";
  time_ = time;
  tag_ = tag;
  // Uses two statements, because the operands of == may be evaluated in either order.
  const auto place = queue->alarms_.emplace(time, this).first;
  if (place == queue->alarms_.begin()) queue->WakeIfAsleep();
}

void Alarm::Cancel() {
  if (queue_ == nullptr) return;
  absl::MutexLock lock(&queue_->mutex_);
  if (tag_ == nullptr) return;
  queue_->alarms_.erase({time_, this});
  queue_->ready_.push_back({.handle = {}, .tag = std::exchange(tag_, nullptr), .ok = false});
  queue_->WakeIfAsleep();
}

}  // namespace kvorum::api
