#pragma once
// Validates the --backup-* flags and converts them to backup::Options. The URL and the key file are
// checked when they are opened (features/backup/open_target.h).

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "features/backup/options.h"

namespace kvorum::flags {

Status ValidateBackup(const FlagValues& values);

// REQUIRES: `values` is validated.
backup::Options BackupOptions(const FlagValues& values);

}  // namespace kvorum::flags
