#pragma once
// Validates the --backup-* flags and converts them to backup::Options. The URL and the key file are
// checked when they are opened (features/backup/open_target.h).

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {

Status ValidateBackup(const FlagValues& values);

// Completes settings.backup. REQUIRES: `settings` is validated.
void ResolveBackup(Settings& settings);

}  // namespace kvorum::flags
