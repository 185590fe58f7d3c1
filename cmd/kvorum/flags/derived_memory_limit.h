#pragma once
// Derives an unset --memory-limit-bytes from the memory limit of the process's cgroup, so that the
// member rejects writes before the kernel kills it. docs/design/operation.md#memory gives the
// measurements behind the share.

#include <cstdint>
#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

// Sets the limit and appends a line that reports it, unless the flag is set or `cgroup_bytes` is 0,
// which means unlimited. The result may be below the flag's minimum, so call Validate first.
void DeriveMemoryLimit(int64_t cgroup_bytes, FlagValues* values, std::vector<LogLine>* lines);

}  // namespace kvorum::flags
