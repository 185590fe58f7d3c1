#include "api/http/cpu_profile.h"

#include <gperftools/profiler.h>
#include <gperftools/stacktrace.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <cerrno>
#include <utility>

#include "base/files/env.h"
#include "base/go/go_errno.h"
#include "base/strings.h"

namespace {

// Returns the interrupted program counter. It is 0 on other architectures, where the profile has
// only the innermost function.
uintptr_t InterruptedAt(const void* context) {
  [[maybe_unused]] const mcontext_t& state = static_cast<const ucontext_t*>(context)->uc_mcontext;
#if defined(__x86_64__)
  return static_cast<uintptr_t>(state.gregs[REG_RIP]);
#elif defined(__aarch64__)
  return state.pc;
#else
  return 0;
#endif
}

struct StackWalk {
  void** stack;
  int size;
  uintptr_t begin;  // Frames before this address belong to the signal handler.
  int depth = 0;
};

_Unwind_Reason_Code VisitFrame(_Unwind_Context* frame, void* argument) {
  StackWalk& walk = *static_cast<StackWalk*>(argument);
  int is_exact = 0;
  const uintptr_t at = _Unwind_GetIPInfo(frame, &is_exact);
  if (at == 0 || walk.depth == walk.size) return _URC_END_OF_STACK;
  if (walk.depth > 0 || at == walk.begin) {
    walk.stack[walk.depth++] = reinterpret_cast<void*>(at);  // NOLINT(performance-no-int-to-ptr)
  }
  return _URC_NO_REASON;
}

}  // namespace

// Overrides the function of the same name that libprofiler's signal handler calls. The C++
// exception unwinder allocates no memory and, thanks to glibc's _dl_find_object, takes no lock.
int GetStackTraceWithContext(void** stack, int size, int /*skipped*/, const void* context) {
  StackWalk walk{.stack = stack, .size = size, .begin = InterruptedAt(context)};
  _Unwind_Backtrace(VisitFrame, &walk);
  return walk.depth;
}

namespace kvorum::api {
namespace {

// Warms up the unwinder and the dynamic linker, whose first use is not async-signal-safe.
void UseUnwinder() {
  void* stack = nullptr;
  StackWalk walk{.stack = &stack, .size = 1, .begin = 0};
  _Unwind_Backtrace(VisitFrame, &walk);
}

}  // namespace

bool CpuProfile::Available() { return true; }

bool CpuProfile::Running() { return ProfilingIsEnabledForAllThreads() != 0; }

CpuProfile::CpuProfile(int file) : file_(file), path_(StrCat("/proc/self/fd/", file)) {}

CpuProfile::~CpuProfile() {
  if (running_) ProfilerStop();
  close(file_);
}

StatusOr<std::unique_ptr<CpuProfile>> CpuProfile::Begin() {
  const int file = memfd_create("cpu-profile", MFD_CLOEXEC);
  if (file < 0) return absl::InternalError(StrCat("memfd_create: ", GoErrno(errno)));
  std::unique_ptr<CpuProfile> profile(new CpuProfile(file));
  UseUnwinder();
  profile->running_ = ProfilerStart(profile->path_.c_str()) != 0;
  if (profile->running_) return profile;
  if (Running()) return absl::UnavailableError("cpu profiling already in use");
  return absl::InternalError(StrCat("open ", profile->path_, ": ", GoErrno(errno)));
}

uint64_t CpuProfile::size_bytes() const {
  const StatusOr<FileInfo> info = PosixEnv().Stat(path_);
  return info.ok() ? info->size : 0;
}

StatusOr<std::string> CpuProfile::End() {
  if (std::exchange(running_, false)) ProfilerStop();
  return PosixEnv().ReadFile(path_);
}

}  // namespace kvorum::api
