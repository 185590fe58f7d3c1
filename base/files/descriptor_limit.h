#pragma once
// The process's limit on open file descriptors.

namespace kvorum {

// Raises the soft limit to the hard limit, as Go's runtime does for etcd. The usual soft limit of
// 1024 exists only for programs that use select(2). Call this first in main, because other limits,
// such as the number of clients, are derived from it. A program that starts child processes would
// have to restore the old limit for them; nothing here does.
void RaiseDescriptorLimit();

}  // namespace kvorum
