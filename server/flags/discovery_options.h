#pragma once
// Converts the --discovery-* flags to discovery::Options.

#include <vector>

#include "server/discovery_config.h"
#include "server/flags/flag_values.h"
#include "server/flags/flags.h"

namespace kvorum::server::flags {

// Returns true if the initial cluster comes from discovery. A discovery flag overrides the default
// of --initial-cluster, but not an explicit value.
bool IsFound(const FlagValues& values);

// Appends warnings to `lines`. REQUIRES: `values` is validated.
discovery::Options DiscoveryOptions(const FlagValues& values, std::vector<LogLine>* lines);

}  // namespace kvorum::server::flags
