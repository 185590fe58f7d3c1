#pragma once
// Validates the --audit-log* flags.

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {

Status ValidateAudit(const FlagValues& values);

}  // namespace kvorum::flags
