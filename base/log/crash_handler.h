#pragma once
// Logs a crash before the process dies.
//
// On SIGSEGV, SIGBUS, SIGABRT, SIGILL, SIGFPE and std::terminate, one fatal entry with the signal,
// the thread, the version and a stack trace goes to every output of the server log. The process
// then dies by the original signal, so core dumps and exit statuses are unchanged.
//
// The handler allocates no memory and takes none of the logger's locks. If it has not finished
// after 5 seconds, for example because a log file is on a hung disk, the process dies anyway.
//
// Abseil's failure signal handler is not used: it cannot write our log formats, and its unwinder
// needs frame pointers.

#include <csignal>
#include <cstddef>
#include <span>

namespace kvorum {

inline constexpr int kCrashSignals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGILL, SIGFPE};

// Call this once, on the main thread. `version` must stay valid.
void InstallCrashHandler(const char* version);

// Calls abort(). The crash handler, if installed, logs `reason` with the signal.
[[noreturn]] void AbortWithReason(const char* reason);

// The handler can report a stack overflow only on a thread that has an alternate signal stack.
// InstallCrashHandler covers the main thread, and thread_signal_stacks.cc covers all others.
inline constexpr size_t kSignalStackBytes = 128 << 10;
// Makes `memory` the calling thread's alternate signal stack. An empty span disables the stack.
void UseSignalStack(std::span<char> memory);

}  // namespace kvorum
