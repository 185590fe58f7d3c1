#pragma once
// Reads --config-file, a server configuration in etcd's YAML format. Follows etcd
// server/embed/config.go (ConfigFromFile).

#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

struct ConfigFileResult {
  Status status;  // The error to log if the file is invalid.
  // A fatal message for stderr, for errors on which etcd exits without logging.
  std::string last_words;
  std::vector<LogLine> lines;  // Warnings.
};

// Sets the values that the file specifies and leaves the others. The file may have at most 1 MiB.
ConfigFileResult ReadConfigFile(const std::string& path, FlagValues* values);

}  // namespace kvorum::flags
