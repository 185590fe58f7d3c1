// An LD_PRELOAD library that makes time pass a million times faster. A fast command then shows the
// behavior that it has only in long runs. Each reading of the clock also adds a second, because two
// readings can be less than a microsecond apart.

#include <dlfcn.h>
#include <time.h>

#include <atomic>
#include <cstdint>

namespace {

constexpr int64_t kNanos = 1'000'000'000;
constexpr int64_t kFactor = 1'000'000;

int64_t ToNanos(const timespec& time) { return time.tv_sec * kNanos + time.tv_nsec; }

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) {
  static const auto real =
      reinterpret_cast<int (*)(clockid_t, timespec*)>(dlsym(RTLD_NEXT, "clock_gettime"));
  if (const int failed = real(clock, time); failed != 0 || clock != CLOCK_MONOTONIC) return failed;
  static const int64_t began = ToNanos(*time);
  static std::atomic<int64_t> readings = 0;
  const int64_t now = began + (ToNanos(*time) - began) * kFactor + readings++ * kNanos;
  time->tv_sec = now / kNanos;
  time->tv_nsec = now % kNanos;
  return 0;
}
