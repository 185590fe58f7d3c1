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

#include <boost/asio/io_context.hpp>

#include "api/async/edge_watch.h"
#include "base/check.h"
#include "base/sharded.h"
#include "base/threads/runtime.h"

namespace kvorum::api {
namespace {

constexpr int kEventsPerPoll = 256;
constexpr Duration kMaxLoopSleep = std::chrono::hours(1);
// Maximum delay of batched wakeups and writes, in addition to the task that is running.
constexpr Duration kFlushInterval = std::chrono::microseconds(200);
constexpr size_t kWorthAWakeup = 256;  // Number of ready coroutines.

thread_local const EventLoop* loop_of_thread = nullptr;

}  // namespace

struct EventLoop::Asio {
  explicit Asio(EventLoop* loop)
      : sockets(io, loop->epoll_, &loop->sockets_ready_), wakeups(io, loop->wake_, &loop->woken_) {}

  boost::asio::io_context io{/*concurrency_hint=*/1};
  EdgeWatch sockets;
  EdgeWatch wakeups;  // Each write is a new edge, so the 64-bit counter never needs to be read.
};

EventLoop::EventLoop(std::string thread_name)
    : thread_name_(std::move(thread_name)), runtime_(Runtime::Get()) {
  if (runtime_ != nullptr) return;
  epoll_ = epoll_create1(EPOLL_CLOEXEC);
  wake_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  CHECK(epoll_ >= 0 && wake_ >= 0) << strerror(errno);
  asio_ = std::make_unique<Asio>(this);
}

EventLoop::~EventLoop() {
  CHECK(!thread_.joinable() && !task_running_) << "Finish() was not called";
  if (asio_ == nullptr) return;
  asio_.reset();
  close(epoll_);
  close(wake_);
}

void EventLoop::Start() {
  if (runtime_ != nullptr) {
    task_running_ = true;
    runtime_->Spawn("event loop", [this] {
      Run();
      task_running_ = false;
      runtime_->UnparkAll(&task_running_);
    });
    return;
  }
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), thread_name_.c_str());
}

void EventLoop::Finish() {
  {
    absl::MutexLock lock(&mutex_);
    finishing_ = true;
    WakeIfAsleep();
  }
  while (task_running_) runtime_->Park(&task_running_, TimePoint::max());
  thread_.joinable() ? thread_.join() : Run();  // It may never have been started.
}

boost::asio::io_context& EventLoop::io() { return asio_->io; }

// ---- The thread ---------------------------------------------------------------------------------

void EventLoop::Run() {
  ThisShard();  // Loops start together, so they get different shards however late they need them.
  WakeupBatch wakeups;
  wakeups_ = &wakeups;
  // The tasks of a runtime share their thread-local variables.
  if (runtime_ == nullptr) loop_of_thread = this;
  while (const std::optional<Duration> timeout = PrepareToSleep()) {
    runtime_ == nullptr ? RunAsio(*timeout) : Park(*timeout);
    if (sockets_ready_) RunSockets();
    RunReady();
    const Duration share = std::max(kSlice, task_begin_ - round_begin_);
    RunBackground(share);
    RunPaced(std::min(share, kBatchTime));
    if (!wakeups.empty() && !HasWork()) Flush();
    removed_handlers_.clear();
  }
  loop_of_thread = nullptr;
  wakeups_ = nullptr;
}

std::optional<Duration> EventLoop::PrepareToSleep() {
  if (sockets_ready_) return Duration::zero();
  absl::MutexLock lock(&mutex_);
  if (!ready_.empty() || !background_.empty() || !running_background_.empty() || !paced_.empty()) {
    return Duration::zero();
  }
  if (finishing_ && holds_ == 0 && timers_.empty() && handlers_.empty()) return std::nullopt;
  asleep_ = true;
  if (timers_.empty()) return kMaxLoopSleep;
  const TimePoint next = timers_.begin()->first.first;
  return std::clamp(next - SystemClock().Now(), Duration::zero(), kMaxLoopSleep);
}

// Asio runs its handlers in order, so stopping at that of an EdgeWatch starves none of them. It
// saves the system call with which Asio would look for more.
void EventLoop::RunAsio(Duration timeout) {
  const bool sleeps = timeout > Duration::zero();
  woken_ = false;
  const bool backlog = std::exchange(sockets_ready_, false);
  bool ran = (sleeps ? io().run_one_for(timeout) : io().poll_one()) > 0;
  BeginRound(sleeps);
  while (ran && !sockets_ready_ && !woken_ && task_begin_ - round_begin_ < kSlice) {
    ran = io().poll_one() > 0;
    EndTask();
  }
  sockets_ready_ |= backlog;
}

void EventLoop::Park(Duration timeout) {
  const bool sleeps = timeout > Duration::zero();
  if (sleeps) runtime_->Park(this, SystemClock().Now() + timeout);
  runtime_->Yield();
  BeginRound(sleeps);
}

void EventLoop::BeginRound(bool slept) {
  {
    absl::MutexLock lock(&mutex_);
    asleep_ = false;
  }
  round_begin_ = task_begin_ = SystemClock().Now();
  if (slept) flush_at_ = round_begin_ + kFlushInterval;
}

void EventLoop::RunSockets() {
  std::array<epoll_event, kEventsPerPoll> events;
  const int n = epoll_wait(epoll_, events.data(), kEventsPerPoll, /*timeout=*/0);
  CHECK(n >= 0 || errno == EINTR) << strerror(errno);
  sockets_ready_ = n < 0 || n == kEventsPerPoll;  // The remaining events raise no new edge.
  for (int i = 0; i < n; ++i) {
    const epoll_event& event = events[static_cast<size_t>(i)];
    static_cast<IoHandler*>(event.data.ptr)->OnEvents(event.events);
    EndTask();
  }
}

void EventLoop::RunReady() {
  {
    absl::MutexLock lock(&mutex_);
    FireTimers();
    running_.swap(ready_);
  }
  batch_end_ = task_begin_ + kBatchTime;
  for (const Ready& ready : running_) {
    ready.tag != nullptr ? ready.tag->Complete(ready.ok) : ready.handle.resume();
    EndTask();
  }
  batch_end_ = TimePoint::max();
  running_.clear();
}

// A pool thread gets here if its wait completed without suspending it, and must not touch the
// loop's state. The tasks of a runtime never run concurrently, so they need no such check.
bool EventLoop::BatchExpired() const {
  return (runtime_ != nullptr || loop_of_thread == this) && task_begin_ >= batch_end_;
}

void EventLoop::RunPaced(Duration limit) {
  const TimePoint end = task_begin_ + limit;
  while (!paced_.empty() && task_begin_ < end) {
    const std::coroutine_handle<> next = paced_.front();
    paced_.pop_front();
    next.resume();
    EndTask();
  }
}

void EventLoop::RunBackground(Duration limit) {
  std::coroutine_handle<> next = NextBackground();
  if (!next) return;
  const TimePoint end = task_begin_ + limit;
  do {
    next.resume();
    EndTask();
  } while (task_begin_ < end && (next = NextBackground()));
}

std::coroutine_handle<> EventLoop::NextBackground() {
  if (running_background_.empty()) {
    absl::MutexLock lock(&mutex_);
    if (background_.empty()) return nullptr;
    running_background_.swap(background_);
  }
  const std::coroutine_handle<> next = running_background_.front();
  running_background_.pop_front();
  return next;
}

bool EventLoop::HasWork() {
  absl::MutexLock lock(&mutex_);
  return !ready_.empty() || !background_.empty() || !running_background_.empty() || !paced_.empty();
}

void EventLoop::EndTask() {
  task_begin_ = SystemClock().Now();
  if (task_begin_ >= flush_at_) Flush();
}

void EventLoop::Flush() {
  wakeups_->Flush();
  task_begin_ = SystemClock().Now();
  flush_at_ = task_begin_ + kFlushInterval;
}

void EventLoop::FireTimers() {
  while (!timers_.empty() && timers_.begin()->first.first <= task_begin_) {
    Timer* const timer = timers_.begin()->second;
    timers_.erase(timers_.begin());
    ready_.push_back({.handle = {}, .tag = std::exchange(timer->tag_, nullptr), .ok = true});
  }
}

bool EventLoop::Watch(int fd, std::shared_ptr<IoHandler> handler) {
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

void EventLoop::Post(std::span<const std::coroutine_handle<>> batch) {
  {
    absl::MutexLock lock(&mutex_);
    for (const std::coroutine_handle<> handle : batch) ready_.push_back({.handle = handle});
    if (!ClaimWakeup()) return;
  }
  Wake();
}

void EventLoop::Post(Tag* tag, bool ok) {
  {
    absl::MutexLock lock(&mutex_);
    ready_.push_back({.handle = {}, .tag = tag, .ok = ok});
    if (!ClaimWakeup()) return;
  }
  Wake();
}

void EventLoop::PostInBatch(std::coroutine_handle<> handle) {
  {
    absl::MutexLock lock(&mutex_);
    background_.push_back(handle);
    if (asleep_ && !in_batch_ && loop_of_thread != this && WakeupBatch::Add(this)) {
      in_batch_ = true;
      ++holds_;
    }
    if ((in_batch_ && background_.size() < kWorthAWakeup) || !ClaimWakeup()) return;
  }
  Wake();
}

void EventLoop::WakeIfFilled(InlinePolicy /*policy*/) {
  bool wakes = false;
  {
    absl::MutexLock lock(&mutex_);
    in_batch_ = false;
    wakes = !background_.empty() && ClaimWakeup();
  }
  if (wakes) Wake();
  Release();
}

// The eventfd is written outside the lock, which the woken thread would immediately contend for.
// The hold keeps the loop alive until then.
bool EventLoop::ClaimWakeup() {
  if (!std::exchange(asleep_, false) || loop_of_thread == this) return false;
  ++holds_;
  return true;
}

void EventLoop::Wake() {
  Interrupt();
  Release();
}

void EventLoop::WakeIfAsleep() {
  if (std::exchange(asleep_, false) && loop_of_thread != this) Interrupt();
}

void EventLoop::Interrupt() {
  if (runtime_ != nullptr) return runtime_->UnparkAll(this);
  CHECK(eventfd_write(wake_, 1) == 0) << strerror(errno);
}

void EventLoop::Acquire() {
  absl::MutexLock lock(&mutex_);
  ++holds_;
}

void EventLoop::Release() {
  absl::MutexLock lock(&mutex_);
  CHECK_GT(holds_, 0);
  if (--holds_ == 0 && finishing_) WakeIfAsleep();
}

// ---- Timers -------------------------------------------------------------------------------------

void Timer::Set(EventLoop* loop, TimePoint time, Tag* tag) {
  loop_ = loop;
  absl::MutexLock lock(&loop->mutex_);
  CHECK(tag_ == nullptr) << "the timer is already set";
  key_ = {time, loop->timers_set_++};
  tag_ = tag;
  // Uses two statements, because the operands of == may be evaluated in either order.
  const auto place = loop->timers_.emplace(key_, this).first;
  if (place == loop->timers_.begin()) loop->WakeIfAsleep();
}

void Timer::Cancel() {
  if (loop_ == nullptr) return;
  absl::MutexLock lock(&loop_->mutex_);
  if (tag_ == nullptr) return;
  loop_->timers_.erase(key_);
  loop_->ready_.push_back({.handle = {}, .tag = std::exchange(tag_, nullptr), .ok = false});
  loop_->WakeIfAsleep();
}

}  // namespace kvorum::api
