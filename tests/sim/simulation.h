#pragma once
// Runs one seed of the cluster simulation. tests/sim/README.md describes what is simulated.
//
// A run has three phases. The cluster forms while the clients start. Faults are then injected.
// Finally, every member must serve again, all clients must finish and all members must reach the
// same index, each within a bounded time, and the checkers verify the clients' history.

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "tests/sim/scheduler/trace.h"

namespace kvorum::sim {

struct Outcome {
  std::string failure;  // Empty if the seed has passed.
  Duration simulated{0};
  uint64_t operations = 0;  // The RPCs in the clients' history.
};

// A process can call this only once: it leaks the members, and changes global state such as
// metrics.
Outcome Simulate(uint64_t seed, Trace* trace);

}  // namespace kvorum::sim
