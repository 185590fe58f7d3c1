#pragma once
// The CPU budget is the number of CPUs that the process can keep busy. Event loops, thread pools
// and shards are sized by it, never by the host's CPU count, which can far exceed a container's.
//
// It is the smaller of the CPUs in the affinity mask and the cgroup's quota, rounded up. A valid
// GOMAXPROCS replaces both, as it does for etcd. The budget does not change while the process runs.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

inline constexpr size_t kMaxCpuBudget = 1024;

// The inputs of the budget.
struct CpuLimits {
  size_t affinity = 1;          // The number of CPUs in the affinity mask.
  std::optional<double> quota;  // The cgroup's quota in CPUs, unless it is unlimited.
  std::string gomaxprocs;       // The value of the environment variable, which may be invalid.

  // Returns a number from 1 to kMaxCpuBudget.
  size_t Budget() const;
};

// Returns this process's limits, which are read on the first call. Thread-safe.
const CpuLimits& ProcessCpuLimits();

// Returns ProcessCpuLimits().Budget().
size_t CpuBudget();

// Returns nullopt for the values that Go's runtime ignores: all but positive, decimal 32-bit
// integers.
std::optional<size_t> ParseGomaxprocs(std::string_view text);

}  // namespace kvorum
