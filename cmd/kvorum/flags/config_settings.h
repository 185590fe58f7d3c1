#pragma once
// Maps the keys of a configuration file to flags.

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/kvorum/flags/config_value.h"
#include "cmd/kvorum/flags/flag_table.h"
#include "cmd/kvorum/flags/removed_flags.h"
#include "cmd/kvorum/flags/yaml.h"

namespace kvorum::flags {

struct ConfigSettings {
  // The values by flag name. Missing and null keys are omitted.
  std::map<std::string_view, ConfigValue> by_flag;
  // The values of keys with etcd 3.6 names. If the file also has the new name, that one wins.
  std::vector<std::pair<const FlagDefinition*, std::string>> by_old_flag;
  std::vector<std::string> unknown_keys;  // Full paths, such as "client-transport-security.foo".
  // The unknown keys that try to enable a removed feature.
  std::vector<const RemovedFlag*> removed_features;
};

// Keys are case-insensitive. Returns InvalidArgument, naming the key and the expected form, for the
// first value in key order that has the wrong form.
StatusOr<ConfigSettings> DecodeConfig(const Yaml& file);

}  // namespace kvorum::flags
