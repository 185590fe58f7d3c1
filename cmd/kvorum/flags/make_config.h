#pragma once
// Builds a Config from validated flag values.

#include <string>
#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"
#include "server/config.h"

namespace kvorum::flags {

// Appends warnings to `lines`. REQUIRES: `values` is validated.
server::Config MakeConfig(const FlagValues& values, std::vector<LogLine>* lines);

// Fills in the defaults that depend on other settings. The data directory and the initial cluster
// are derived from the name. If the server listens on 0.0.0.0, the advertised URLs use
// `default_host`, unless that is empty.
void DeriveDefaults(const std::string& default_host, server::Config* config,
                    std::vector<LogLine>* lines);

}  // namespace kvorum::flags
