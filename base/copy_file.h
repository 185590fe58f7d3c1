#pragma once
// Copies of files.

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"

namespace kvorum {

// The first `size` bytes of `from` as a file `to`, which is replaced and synced; its name is not.
// Runs of zeros take no room on the disk.
Status CopyFile(Env& env, File& from, uint64_t size, const std::string& to);

// The same file under a second name, or a copy where the file system cannot do that. As above.
Status LinkOrCopyFile(Env& env, const std::string& from, const std::string& to);

// Renames a file. If that fails, as it does across file systems, copies the file by way of
// "<to>.tmp" and removes the source once the copy is durable. The caller syncs both directories.
Status MoveFile(Env& env, const std::string& from, const std::string& to);

}  // namespace kvorum
