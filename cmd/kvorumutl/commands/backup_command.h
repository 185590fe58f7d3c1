#pragma once
// The `backup` commands, which read the continuous backup of a cluster (--backup-url).
// features/backup/restore/ implements `verify` and `restore`.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command BackupCommand();

}  // namespace kvorum::utl
