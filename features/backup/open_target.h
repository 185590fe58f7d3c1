#pragma once
// Opens the target of the continuous backup from the --backup-* flags.

#include <memory>

#include "base/status.h"
#include "features/backup/open_store.h"
#include "features/backup/options.h"
#include "features/backup/target.h"

namespace kvorum::backup {

// Returns null without --backup-url. It reads only local files, so an unreachable target is not an
// error. With `access.defer_local_errors`, an unusable key file only suspends the backup.
StatusOr<std::unique_ptr<Target>> OpenBackupTarget(const Options& options,
                                                   const StoreAccess& access);

}  // namespace kvorum::backup
