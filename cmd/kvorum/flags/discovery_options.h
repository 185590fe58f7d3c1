#pragma once
// Converts the --discovery-* flags to discovery::Options.

#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"
#include "server/discovery/options.h"

namespace kvorum::flags {

// Returns true if the initial cluster comes from discovery. A discovery flag overrides the default
// of --initial-cluster, but not an explicit value.
bool IsFound(const FlagValues& values);

// Appends warnings to `lines`. REQUIRES: `values` is validated.
server::discovery::Options DiscoveryOptions(const FlagValues& values, std::vector<LogLine>* lines);

}  // namespace kvorum::flags
