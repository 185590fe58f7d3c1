#pragma once
// Maps the keys of a configuration file to flags.

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/flags/config_value.h"
#include "server/flags/flag_table.h"
#include "server/flags/removed_flags.h"
#include "server/flags/yaml.h"

namespace kvorum::server::flags {

struct ConfigSettings {
  // By flag, for the keys that are neither missing nor null.
  std::map<std::string_view, ConfigValue> by_flag;
  // Likewise, by a name of etcd 3.6. The file may have the new name as well, which counts more.
  std::vector<std::pair<const FlagDefinition*, std::string>> by_old_flag;
  std::vector<std::string> unknown_keys;  // "client-transport-security.foo"
  // The unknown keys that try to enable a removed feature.
  std::vector<const RemovedFlag*> removed_features;
};

// Keys match in any case. Returns InvalidArgument, naming the key and the expected form, for the
// first value in the order of keys that does not fit its key.
StatusOr<ConfigSettings> DecodeConfig(const Yaml& file);

}  // namespace kvorum::server::flags
