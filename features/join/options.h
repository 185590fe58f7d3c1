#pragma once
// The values of --auto-join and --auto-join-*.

#include <cstdint>

namespace kvorum::join {

struct Options {
  // If set, members bootstrap, join and replace themselves. Config::external_bootstrap equals it.
  bool enabled = false;
  bool insecure = false;   // Allows joining without peer mTLS on any address.
  bool bootstrap = false;  // Allows a list of one member to create a cluster.
  uint64_t expect = 0;     // The number of members of a new cluster, or 0 if it is not given.
};

}  // namespace kvorum::join
