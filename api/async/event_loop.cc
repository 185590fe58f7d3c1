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

constexpr int kEventsPerPoll = 256;
constexpr int kForever = -1;
// A timer may fire this much late while a thread runs a stage inline. An earlier timeout would
// reprogram the CPU's timer, which is expensive in a virtual machine.
constexpr int kMinTimerDelayMs = 10;
constexpr size_t kWorthAWakeup = 256;  // Number of ready coroutines.

void WriteEvent(int fd) { CHECK(eventfd_write(fd, 1) == 0) << strerror(errno); }

// Rounds up, so that a timer does not fire early and the thread does not spin.
int MillisecondsUntil(TimePoint time) {
  constexpr Duration kMax = std::chrono::hours(1);
  const Duration left = std::clamp(time - SystemClock().Now(), Duration::zero(), kMax);
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count());
}

}  // namespace

EventLoop::EventLoop(Options options)
    : options_(std::move(options)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  CHECK(epoll_ >= 0 && wake_ >= 0) << strerror(errno);
  // Each write is a new edge, so the 64-bit counter never needs to be read.
  epoll_event event = {.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event) == 0) << strerror(errno);
  if (options_.second_thread) turn_.emplace(epoll_);
}

EventLoop::~EventLoop() {
  CHECK(threads_.empty()) << "Finish() was not called";
  close(epoll_);
  close(wake_);
}

void EventLoop::Start() {
  for (int i = 0; i < (turn_ ? 2 : 1); ++i) {
    std::thread& thread = threads_.emplace_back([this] { Run(); });
    pthread_setname_np(thread.native_handle(), options_.thread_name.c_str());
  }
}

bool EventLoop::AwaitIdle(Duration timeout) {
  const TimePoint deadline = SystemClock().Now() + std::min(timeout, kLongestWait);
  absl::MutexLock lock(&mutex_);
  while (holds_ > 0 && idle_.WaitUntil(mutex_, deadline)) {
  }
  return holds_ == 0;
}

void EventLoop::Finish() {
  {
    absl::MutexLock lock(&mutex_);
    finishing_ = true;
    WakeIfAsleep();
  }
  if (threads_.empty()) Run();  // never started
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

// ---- The thread ---------------------------------------------------------------------------------

void EventLoop::Run() {
  while (!turn_ || turn_->Take()) {
    WakeupBatch::Target* const target = Poll();
    if (target == nullptr) break;
    target->WakeIfFilled(InlinePolicy::kAny);
  }
  if (turn_) turn_->End();
}

WakeupBatch::Target* EventLoop::Poll() {
  WakeupBatch wakeups;
  std::vector<Ready> batch;
  std::array<epoll_event, kEventsPerPoll> events;
  while (const std::optional<int> timeout = Take(&batch)) {
    for (const Ready& ready : batch) {
      ready.tag != nullptr ? ready.tag->Complete(ready.ok) : ready.handle.resume();
      Count(wakeups);
    }
    batch.clear();
    if (*timeout != 0) {
      WakeupBatch::Target* const target = wakeups.FlushButOne();
      if (target != nullptr && LeaveFor(target, *timeout)) return target;
    }
    const bool polls = *timeout != 0 || !handlers_.empty();
    const int n = polls ? epoll_wait(epoll_, events.data(), kEventsPerPoll, *timeout) : 0;
    CHECK(n >= 0 || errno == EINTR) << strerror(errno);
    if (*timeout != 0 && !handlers_.empty()) MarkAwake();
    for (int i = 0; i < n; ++i) {
      const epoll_event& event = events[static_cast<size_t>(i)];
      if (event.data.ptr == nullptr) continue;  // a wake-up
      static_cast<IoHandler*>(event.data.ptr)->OnEvents(event.events);
      Count(wakeups);
    }
    removed_handlers_.clear();
  }
  return nullptr;
}

bool EventLoop::LeaveFor(WakeupBatch::Target* target, int timeout) {
  std::optional<Duration> until_timer;
  if (timeout != kForever) {
    until_timer = std::chrono::milliseconds(std::max(timeout, kMinTimerDelayMs));
  }
  if (turn_ && turn_->Leave(until_timer)) return true;
  target->WakeIfFilled(InlinePolicy::kNone);
  return false;
}

// `asleep_` is set before the last flush, so work that the flush posts here wakes the loop.
std::optional<int> EventLoop::Take(std::vector<Ready>* batch) {
  absl::MutexLock lock(&mutex_);
  asleep_ = false;
  const auto free = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !running_inline_; };
  mutex_.Await(absl::Condition(&free));
  if (!timers_.empty()) FireTimers();
  if (!ready_.empty()) {
    batch->swap(ready_);
    return 0;
  }
  if (finishing_ && holds_ == 0 && timers_.empty() && handlers_.empty()) return std::nullopt;
  asleep_ = true;
  return timers_.empty() ? kForever : MillisecondsUntil(timers_.begin()->first);
}

// Avoids a needless eventfd write when socket handlers post work.
void EventLoop::MarkAwake() {
  absl::MutexLock lock(&mutex_);
  asleep_ = false;
}

void EventLoop::FireTimers() {
  const TimePoint now = SystemClock().Now();
  while (!timers_.empty() && timers_.begin()->first <= now) {
    Timer* const timer = timers_.begin()->second;
    timers_.erase(timers_.begin());
    ready_.push_back({.handle = {}, .tag = std::exchange(timer->tag_, nullptr), .ok = true});
  }
}

void EventLoop::Count(WakeupBatch& wakeups) {
  if (++since_flush_ < options_.completions_between_flushes) return;
  since_flush_ = 0;
  wakeups.Flush();
}

bool EventLoop::Watch(int fd, std::shared_ptr<IoHandler> handler) {
  CHECK(!options_.run_inline) << "a loop that runs callbacks inline cannot watch sockets";
  epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                       .data = {.ptr = handler.get()}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0) return false;
  handlers_[fd] = std::move(handler);
  return true;
}

void EventLoop::Unwatch(int fd) {
  CHECK(epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr) == 0) << strerror(errno);
  const auto it = handlers_.find(fd);
  removed_handlers_.push_back(std::move(it->second));
  handlers_.erase(it);
}

// ---- Any thread ---------------------------------------------------------------------------------

void EventLoop::Resume(std::span<const std::coroutine_handle<>> batch) {
  if (batch.size() > options_.direct_resumes) {
    Post(batch);
    return;
  }
  for (const std::coroutine_handle<> handle : batch) handle.resume();
}

void EventLoop::Post(std::span<const std::coroutine_handle<>> batch) {
  absl::MutexLock lock(&mutex_);
  for (const std::coroutine_handle<> handle : batch) ready_.push_back({.handle = handle});
  WakeIfAsleep();
}

void EventLoop::Post(Tag* tag, bool ok) {
  absl::MutexLock lock(&mutex_);
  ready_.push_back({.handle = {}, .tag = tag, .ok = ok});
  WakeIfAsleep();
}

void EventLoop::PostInBatch(std::coroutine_handle<> handle) {
  absl::MutexLock lock(&mutex_);
  ready_.push_back({.handle = handle});
  if (asleep_ && !in_batch_ && WakeupBatch::Add(this)) {
    in_batch_ = true;
    ++holds_;
  }
  if (!in_batch_ || ready_.size() >= kWorthAWakeup) WakeIfAsleep();
}

// Writes the eventfd outside the lock, which the woken thread would immediately contend for.
void EventLoop::WakeIfFilled(InlinePolicy policy) {
  absl::ReleasableMutexLock lock(&mutex_);
  in_batch_ = false;
  if (options_.run_inline && policy != InlinePolicy::kNone && asleep_ && !running_inline_)
    RunInline();
  const bool wakes = !ready_.empty() && std::exchange(asleep_, false);
  lock.Release();
  if (wakes) WriteEvent(wake_);
  Release();
}

// Only coroutines from PostInBatch can be ready, because any other work has woken the thread.
void EventLoop::RunInline() {
  const std::vector<Ready> batch = std::exchange(ready_, {});
  running_inline_ = true;
  mutex_.Unlock();
  for (const Ready& ready : batch) ready.handle.resume();
  mutex_.Lock();
  running_inline_ = false;
}

void EventLoop::WakeIfAsleep() {
  if (std::exchange(asleep_, false)) WriteEvent(wake_);
}

void EventLoop::Acquire() {
  absl::MutexLock lock(&mutex_);
  ++holds_;
}

void EventLoop::Release() {
  absl::MutexLock lock(&mutex_);
  CHECK_GT(holds_, 0);
  if (--holds_ > 0) return;
  idle_.SignalAll();
  if (finishing_) WakeIfAsleep();
}

// ---- Timers -------------------------------------------------------------------------------------

void Timer::Set(EventLoop* loop, TimePoint time, Tag* tag) {
  loop_ = loop;
  absl::MutexLock lock(&loop->mutex_);
  CHECK(tag_ == nullptr) << "the timer is already set";
  time_ = time;
  tag_ = tag;
  // Uses two statements, because the operands of == may be evaluated in either order.
  const auto place = loop->timers_.emplace(time, this).first;
  if (place == loop->timers_.begin()) loop->WakeIfAsleep();
}

void Timer::Cancel() {
  if (loop_ == nullptr) return;
  absl::MutexLock lock(&loop_->mutex_);
  if (tag_ == nullptr) return;
  loop_->timers_.erase({time_, this});
  loop_->ready_.push_back({.handle = {}, .tag = std::exchange(tag_, nullptr), .ok = false});
  loop_->WakeIfAsleep();
}

}  // namespace kvorum::api
