#pragma once
// Validates the --audit-log* flags.

#include <string_view>

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {

// Returns true for a value such as "syslog://host".
bool BeginsWithUrlScheme(std::string_view path);

Status ValidateAudit(const FlagValues& values);

}  // namespace kvorum::flags
