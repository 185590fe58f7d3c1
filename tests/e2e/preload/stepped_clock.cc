// A preloaded library that shifts the wall clock of a process without setting the host's clock.
//
// The offset in seconds is the int64_t at the start of the file $STEPPED_CLOCK_FILE, which the test
// may overwrite at any time. The kernel's clock is not shifted. With a positive offset, every
// CLOCK_REALTIME deadline therefore expires late by that offset, exactly as if the clock had been
// set back just after the deadline was computed.

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

namespace {

const volatile int64_t* offset_seconds = nullptr;

[[gnu::constructor]] void MapOffset() {
  const char* const path = getenv("STEPPED_CLOCK_FILE");
  const int fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  void* const mapped = mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) abort();
  close(fd);
  offset_seconds = static_cast<const int64_t*>(mapped);
}

}  // namespace

// Uses the system call, because the allocator reads the clock before dlsym() can be used.
extern "C" int clock_gettime(clockid_t clock, timespec* now) {
  if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
  const bool is_wall_clock = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (is_wall_clock && offset_seconds != nullptr) now->tv_sec += *offset_seconds;
  return 0;
}

extern "C" int gettimeofday(timeval* now, void*) {
  timespec precise = {};
  clock_gettime(CLOCK_REALTIME, &precise);
  *now = {.tv_sec = precise.tv_sec, .tv_usec = precise.tv_nsec / 1000};
  return 0;
}

extern "C" time_t time(time_t* result) {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  if (result != nullptr) *result = now.tv_sec;
  return now.tv_sec;
}
