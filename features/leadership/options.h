#pragma once
// The value of --leader-priority.

#include <cstdint>

namespace kvorum::leadership {

// The priority of a member without the flag, of an earlier release, and of etcd.
inline constexpr uint32_t kDefaultPriority = 1;

struct Options {
  uint32_t priority = kDefaultPriority;
};

}  // namespace kvorum::leadership
