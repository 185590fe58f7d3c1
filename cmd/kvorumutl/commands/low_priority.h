#pragma once
// Lets a command run beside a member without harming it.

#include <string>

#include "features/backup/restore/restore.h"

namespace kvorum::utl {

// Gives the calling thread, and the threads that it starts later, the lowest CPU and best-effort
// I/O priority, and makes the process the OOM killer's first choice. It ignores failures, because a
// sandbox may forbid these changes.
void LowerProcessPriority();

// Makes `request` fail before it leaves less than a tenth of the capacity, or 2 GiB if that is
// less, free on the file system of `dir`.
void KeepDiskSpaceFree(const std::string& dir, backup::RestoreRequest* request);

}  // namespace kvorum::utl
