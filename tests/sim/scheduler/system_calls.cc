#include "tests/sim/scheduler/system_calls.h"

#include <pthread.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <ctime>
#include <span>

#include "base/check.h"
#include "tests/sim/scheduler/seeded_scheduler.h"

namespace kvorum::sim {

void CheckSystemCallsAreSimulated() {
  CHECK(SystemClock().Now() == SeededScheduler::Running()->current().clock().Now())
      << "the linker has not replaced clock_gettime";
}

// C linkage ignores the namespace.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" {

int clock_gettime(clockid_t id, timespec* result) noexcept {
  SeededScheduler* const scheduler = SeededScheduler::Running();
  if (scheduler == nullptr) return static_cast<int>(syscall(SYS_clock_gettime, id, result));
  const Clock& clock = scheduler->current().clock();
  const bool wall = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
  const Duration now = wall ? clock.WallNow().time_since_epoch() : clock.Now().time_since_epoch();
  result->tv_sec = now / std::chrono::seconds(1);
  result->tv_nsec = (now % std::chrono::seconds(1)).count();
  return 0;
}

int nanosleep(const timespec* length, timespec* remaining) {
  SeededScheduler* const scheduler = SeededScheduler::Running();
  if (scheduler == nullptr) return static_cast<int>(syscall(SYS_nanosleep, length, remaining));
  scheduler->Sleep(std::chrono::seconds(length->tv_sec) + Duration(length->tv_nsec));
  return 0;
}

ssize_t getrandom(void* buffer, size_t size, unsigned int flags) {
  SeededScheduler* const scheduler = SeededScheduler::Running();
  if (scheduler == nullptr) return syscall(SYS_getrandom, buffer, size, flags);
  for (char& byte : std::span(static_cast<char*>(buffer), size)) {
    byte = static_cast<char>(scheduler->entropy().Next());
  }
  return static_cast<ssize_t>(size);
}

int pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*) noexcept {
  if (SeededScheduler* const scheduler = SeededScheduler::Running()) {
    scheduler->Fail("a task has started an OS thread");
  }
  return EAGAIN;
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

}  // namespace kvorum::sim
