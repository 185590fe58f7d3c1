#pragma once
// Opens the target of the continuous backup from the --backup-* flags.

#include <memory>

#include "base/status.h"
#include "server/backup/target.h"
#include "server/backup_config.h"

namespace kvorum::server {

// Returns null without --backup-url. It reads only local files, so an unreachable target is not an
// error.
StatusOr<std::unique_ptr<backup::Target>> OpenBackupTarget(const backup::Options& options);

}  // namespace kvorum::server
