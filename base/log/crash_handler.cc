#include "base/log/crash_handler.h"

#include <execinfo.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csetjmp>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <exception>

#include "base/clock.h"
#include "base/log/crash_line.h"
#include "base/threads/thread_id.h"

namespace kvorum {
namespace {

constexpr time_t kCrashTimeoutSeconds = 5;
constexpr int kCrashFramesMax = 64;

// Set by InstallCrashHandler, because localtime_r is not async-signal-safe.
const char* crash_version = "";
int64_t crash_utc_offset_seconds = 0;

thread_local const char* abort_reason = "";

// The first thread that crashes writes the report.
std::atomic<pid_t> reporting_thread = 0;
std::atomic<int> reported_signal = 0;
std::atomic<bool> unwinding = false;
sigjmp_buf unwinding_failed;

// Returns true if the CPU raised the signal, and false if kill(), abort() or a timer sent it.
bool IsFault(const siginfo_t& info) { return info.si_code > 0; }

void UnblockSignal(int number) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, number);
  pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
}

[[noreturn]] void DieBySignal(int number) {
  signal(number, SIG_DFL);
  UnblockSignal(number);
  raise(number);
  _exit(128 + number);  // The kernel discards the signal for PID 1 of a container.
}

// Sends `number` again after the timeout. glibc's wrappers are not async-signal-safe.
void StartCrashTimer(int number) {
  sigevent event = {};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = number;
  int timer = 0;
  const itimerspec timeout = {.it_value = {.tv_sec = kCrashTimeoutSeconds}};
  if (syscall(SYS_timer_create, CLOCK_MONOTONIC, &event, &timer) == 0) {
    syscall(SYS_timer_settime, timer, 0, &timeout, nullptr);
  }
}

// Returns the frames after `trampoline`, the return address of the signal handler. The unwinder
// itself faults on a corrupt stack or after a call through a bad pointer; the frames found up to
// that point are returned then.
std::span<void* const> CaptureCrashStack(void* trampoline) {
  static void* frames[kCrashFramesMax];
  if (sigsetjmp(unwinding_failed, /*savemask=*/1) == 0) {
    unwinding = true;
    UnblockSignal(SIGSEGV);
    UnblockSignal(SIGBUS);
    backtrace(frames, kCrashFramesMax);
  }
  unwinding = false;
  void** const end = std::find(frames, frames + kCrashFramesMax, nullptr);
  void** const own = std::find(frames, end, trampoline);
  return {own == end ? frames : own + 1, end};
}

// Handles a signal that arrives while a crash is being reported.
[[noreturn]] void OnSecondCrashSignal(const siginfo_t& info) {
  const bool nested = reporting_thread == KernelThreadId();
  if (nested && unwinding && IsFault(info)) siglongjmp(unwinding_failed, 1);
  if (nested || info.si_code == SI_TIMER) DieBySignal(reported_signal);
  // The reporting thread or the timer terminates the process.
  for (const int number : kCrashSignals) UnblockSignal(number);
  for (;;) pause();
}

void OnCrashSignal(int number, siginfo_t* info, void*) {
  pid_t nobody = 0;
  if (!reporting_thread.compare_exchange_strong(nobody, KernelThreadId())) {
    OnSecondCrashSignal(*info);
  }
  reported_signal = number;
  StartCrashTimer(number);
  char thread[16] = "";
  prctl(PR_GET_NAME, thread);
  log::WriteCrash({.signal = number,
                   .fault_address = info->si_addr,
                   .has_fault_address = IsFault(*info),
                   .reason = abort_reason,
                   .thread = thread,
                   .version = crash_version,
                   .utc_offset_seconds = crash_utc_offset_seconds,
                   .frames = CaptureCrashStack(__builtin_return_address(0))});
  if (getpid() == 1 && !IsFault(*info)) DieBySignal(number);
  // The signal is delivered again when this handler returns, so that a core dump has the original
  // registers and fault address. For PID 1, the instruction faults again instead.
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  signal(number, SIG_DFL);
  if (syscall(SYS_rt_tgsigqueueinfo, getpid(), KernelThreadId(), number, info) != 0) raise(number);
}

[[noreturn]] void OnTerminate() {
  try {
    if (const std::exception_ptr current = std::current_exception()) {
      std::rethrow_exception(current);
    }
  } catch (const std::exception& exception) {
    char reason[1024];
    std::snprintf(reason, sizeof(reason), "uncaught exception: %s", exception.what());
    AbortWithReason(reason);
  } catch (...) {
    AbortWithReason("uncaught exception of an unknown type");
  }
  AbortWithReason("std::terminate was called without an exception");
}

}  // namespace

void InstallCrashHandler(const char* version) {
  crash_version = version;
  const time_t now = SystemClock().WallNow().time_since_epoch() / std::chrono::seconds(1);
  tm local = {};
  if (localtime_r(&now, &local) != nullptr) crash_utc_offset_seconds = local.tm_gmtoff;
  // The first call loads the unwinder, which allocates memory.
  void* frame = nullptr;
  backtrace(&frame, 1);

  static char main_signal_stack[kSignalStackBytes];
  UseSignalStack(main_signal_stack);
  struct sigaction action = {};
  action.sa_sigaction = OnCrashSignal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int number : kCrashSignals) sigaction(number, &action, nullptr);
  std::set_terminate(OnTerminate);
}

void AbortWithReason(const char* reason) {
  abort_reason = reason;
  std::abort();
}

void UseSignalStack(std::span<char> memory) {
  const stack_t stack = {.ss_sp = memory.data(),
                         .ss_flags = memory.empty() ? SS_DISABLE : 0,
                         .ss_size = memory.size()};
  sigaltstack(&stack, nullptr);
}

}  // namespace kvorum
