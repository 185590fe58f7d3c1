#pragma once
// Builds a Config from validated flag values.

#include <string>
#include <vector>

#include "server/config.h"
#include "server/flags/flag_values.h"
#include "server/flags/flags.h"

namespace kvorum::server::flags {

// Appends warnings to `lines`. REQUIRES: `values` is validated.
Config MakeConfig(const FlagValues& values, std::vector<LogLine>* lines);

// Fills in the defaults that depend on other settings. The data directory and the initial cluster
// are derived from the name. If the server listens on 0.0.0.0, the advertised URLs use
// `default_host`, unless that is empty.
void DeriveDefaults(const std::string& default_host, Config* config, std::vector<LogLine>* lines);

}  // namespace kvorum::server::flags
