#pragma once
// Validates and converts the logging flags: --logger, --log-* and --enable-log-rotation.
//
// Follows etcd server/embed/config_logging.go, including its error messages and their order.

#include <string>
#include <vector>

#include "base/log/log_setup.h"
#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {

// Runs before all other validation. It does not check --log-level: etcd panics on an invalid level,
// so the caller reports that separately.
Status ValidateLogging(const FlagValues& values);

// Returns the level's name in lower case. As in zap, case is ignored and "" means "info".
std::string LogLevel(const FlagValues& values);

// Returns the configured outputs, or "default" if there are none.
std::vector<std::string> LogOutputs(const FlagValues& values);

// REQUIRES: `values` is validated, and LogLevel(values) is a valid level.
log::Setup LogSetup(const FlagValues& values);

// Parses the value of --log-rotation-config-json.
StatusOr<log::Rotation> ParseRotation(const std::string& json);

}  // namespace kvorum::flags
