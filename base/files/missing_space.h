#pragma once
// Disk-full errors that tell the operator how much space is needed.

#include <cstdint>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum {

// If `status` is ResourceExhausted, appends the free bytes on the file system of `dir` and
// `needed_bytes` to its message. Returns any other status unchanged.
Status WithMissingSpace(const Status& status, Env& env, const std::string& dir,
                        uint64_t needed_bytes);

// Returns such a ResourceExhausted error if fewer than `needed_bytes` are free. Returns OK if the
// free space cannot be determined.
Status CheckFreeSpace(Env& env, const std::string& dir, uint64_t needed_bytes);

}  // namespace kvorum
