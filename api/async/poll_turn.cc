#include "api/async/poll_turn.h"

#include <absl/time/time.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"

namespace kvorum::api {
namespace {

void Control(int epoll, int operation, int fd, uint32_t events) {
  epoll_event event = {.events = events, .data = {}};
  CHECK(epoll_ctl(epoll, operation, fd, &event) == 0) << strerror(errno);
}

// Checks for events without consuming them.
bool HasEvents(int epoll) {
  pollfd set = {.fd = epoll, .events = POLLIN, .revents = 0};
  return poll(&set, 1, /*timeout=*/0) != 0;
}

}  // namespace

PollTurn::PollTurn(int polled)
    : polled_(polled),
      timer_(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)),
      standby_(epoll_create1(EPOLL_CLOEXEC)) {
  CHECK(timer_ >= 0 && standby_ >= 0) << strerror(errno);
  // Each expiry is a new edge, so the timer never needs to be read.
  Control(standby_, EPOLL_CTL_ADD, timer_, EPOLLIN | EPOLLET);
  Control(standby_, EPOLL_CTL_ADD, polled_, 0);
}

PollTurn::~PollTurn() {
  close(standby_);
  close(timer_);
}

bool PollTurn::Take() {
  absl::MutexLock lock(&mutex_);
  while (taken_ && !ended_) {
    other_waits_ = true;
    mutex_.Unlock();
    epoll_event event;
    CHECK(epoll_wait(standby_, &event, 1, /*timeout=*/-1) >= 0 || errno == EINTR)
        << strerror(errno);
    mutex_.Lock();
    other_waits_ = false;
  }
  if (ended_) return false;
  taken_ = true;
  WakeOtherOn(0);  // The timer keeps running, which causes at most one spurious wakeup.
  return true;
}

bool PollTurn::Leave(std::optional<Duration> timeout) {
  absl::MutexLock lock(&mutex_);
  if (!other_waits_ || HasEvents(polled_)) return false;
  taken_ = false;
  WakeOtherOn(EPOLLIN);
  if (timeout) WakeOtherAfter(*timeout);
  return true;
}

void PollTurn::End() {
  absl::MutexLock lock(&mutex_);
  ended_ = true;
  WakeOtherAfter(Duration::zero());
}

void PollTurn::WakeOtherOn(uint32_t events) { Control(standby_, EPOLL_CTL_MOD, polled_, events); }

void PollTurn::WakeOtherAfter(Duration delay) {
  constexpr Duration kMin = std::chrono::nanoseconds(1);  // Zero would disarm the timer.
  const itimerspec once = {.it_interval = {},
                           .it_value = absl::ToTimespec(absl::FromChrono(std::max(delay, kMin)))};
  CHECK(timerfd_settime(timer_, 0, &once, nullptr) == 0) << strerror(errno);
}

}  // namespace kvorum::api
