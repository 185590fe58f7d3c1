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

// Links the file, or copies it across file systems, by way of "<to>.tmp", and removes the source
// once the new name is durable. The caller syncs the source's directory.
Status MoveFile(Env& env, const std::string& from, const std::string& to);

}  // namespace kvorum
