#pragma once
// Builds a Config from validated flag values.

#include <string>
#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"
#include "server/config.h"

namespace kvorum::server::flags {

// Appends warnings to `lines`. REQUIRES: `values` is validated.
Config MakeConfig(const FlagValues& values, std::vector<LogLine>* lines);

// Fills in the defaults that depend on other settings. The data directory and the initial cluster
// are derived from the name. If the server listens on 0.0.0.0, the advertised URLs use
// `default_host`, unless that is empty.
void DeriveDefaults(const std::string& default_host, Config* config, std::vector<LogLine>* lines);

}  // namespace kvorum::server::flags
