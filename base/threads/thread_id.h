#pragma once
// The kernel's ID of a thread. glibc has gettid only since version 2.30.

#include <sys/syscall.h>
#include <unistd.h>

namespace kvorum {

// Returns the ID of the calling thread. Async-signal-safe.
inline pid_t KernelThreadId() { return static_cast<pid_t>(syscall(SYS_gettid)); }

}  // namespace kvorum
