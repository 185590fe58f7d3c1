#pragma once
// Validates the --audit-log* flags and converts them to AuditOptions.

#include "base/status.h"
#include "server/config.h"
#include "server/flags/flag_values.h"

namespace kvorum::server::flags {

Status ValidateAudit(const FlagValues& values);

// REQUIRES: `values` is validated.
AuditOptions MakeAuditOptions(const FlagValues& values);

}  // namespace kvorum::server::flags
