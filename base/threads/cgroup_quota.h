#pragma once
// Reads the CPU bandwidth limit and the memory limit of the process's cgroup, for cgroup v1 and v2.

#include <cstdint>
#include <optional>
#include <string>

namespace kvorum {

// Returns the lowest quota, in CPUs, of the process's cgroup and of those ancestors that are
// mounted. A cgroup namespace usually hides the ancestors of its root. Returns nullopt if there is
// no quota or none can be read. Tests pass a directory that stands for "/" as `root`.
std::optional<double> ReadCgroupCpuQuota(const std::string& root = "");

// Likewise returns the lowest memory limit in bytes, which is the one at which the kernel kills a
// process. Soft limits, such as memory.high, and swap do not count.
std::optional<int64_t> ReadCgroupMemoryLimit(const std::string& root = "");

}  // namespace kvorum
