#pragma once
// The values of --auto-join and --auto-join-*.

#include <cstdint>

#include "base/clock.h"

namespace kvorum::join {

struct Options {
  // If set, members bootstrap, join and replace themselves. Config::external_bootstrap equals it.
  bool enabled = false;
  bool insecure = false;   // Allows joining without peer mTLS on any address.
  bool bootstrap = false;  // Allows a list of one member to create a cluster.
  uint64_t expect = 0;     // The number of members of a new cluster, or 0 if it is not given.
  uint64_t size = 0;       // The number of voters beyond which newcomers wait; 0 is unlimited.
  // How long a voter must be unreachable before a newcomer replaces it; 0 is never.
  Duration replace_after = Duration::zero();

  bool replaces_dead_members() const { return enabled && replace_after > Duration::zero(); }
};

}  // namespace kvorum::join
