#pragma once
// Converts validated flag values to the settings that the server runs with.

#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"
#include "server/config.h"

namespace kvorum::flags {

// Returns true if the initial cluster comes from discovery. A discovery flag overrides the default
// of --initial-cluster, but not an explicit value.
bool IsFound(const FlagValues& values);

// Parses "TLS1.2" or "TLS1.3". Returns nullopt for "", and InvalidArgument with etcd's message for
// anything else.
StatusOr<std::optional<tls::Version>> TlsVersion(const std::string& text);

// Returns a copy of the settings in which special values, such as 0 for the default, are replaced,
// and the fields without a flag of their own are filled in. Appends warnings to `lines`.
// REQUIRES: `values` is validated.
Settings Resolve(const FlagValues& values, std::vector<LogLine>* lines);
// Returns the masked flags and the shared settings. `resolved` is the result of Resolve.
health::SettingReport ReportSettings(const FlagValues& values, const Settings& resolved);

// Fills in the defaults that depend on other settings. The data directory and the initial cluster
// are derived from the name. If the server listens on 0.0.0.0, the advertised URLs use
// `default_host`, unless that is empty.
void DeriveDefaults(const std::string& default_host, server::Config* config,
                    std::vector<LogLine>* lines);

}  // namespace kvorum::flags
