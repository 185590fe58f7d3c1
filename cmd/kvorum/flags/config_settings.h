#pragma once
// Maps the keys of a configuration file to flags.

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/kvorum/flags/config_value.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/removed_flags.h"
#include "cmd/kvorum/flags/syntax/yaml.h"

namespace kvorum::flags {

struct ConfigSettings {
  // The values by flag. Missing and null keys are omitted.
  std::map<Flag*, ConfigValue> by_flag;
  // The values of keys with etcd 3.6 names. If the file also has the new name, that one wins.
  std::vector<std::pair<OldFlag*, std::string>> by_old_flag;
  std::vector<std::string> unknown_keys;  // Full paths, such as "client-transport-security.foo".
  // The unknown keys that try to enable a removed feature.
  std::vector<const RemovedFlag*> removed_features;
};

// Keys are case-insensitive. Returns InvalidArgument, naming the key and the expected form, for the
// first value in key order that has the wrong form. The result points into `values`, which stays
// unchanged.
StatusOr<ConfigSettings> DecodeConfig(const Yaml& file, FlagValues* values);

}  // namespace kvorum::flags
