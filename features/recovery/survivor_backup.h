#pragma once
// Lists a survivor's timelines in the backup for `kvorumutl recover-quorum`. It reads only the
// names of objects, and so needs no key.

#include <string>

#include "features/backup/options.h"
#include "features/backup/store/object_store.h"
#include "features/recovery/backup_witness.h"
#include "server/config.h"

namespace kvorum::recovery {

// `options` and `config` must outlive the result.
BackupWitness NewBackupWitness(const backup::Options& options, const server::Config& config,
                               bool use_proxy_environment);

// `recorded` is the timeline in member/BACKUP, or "". Returns NotFound if the cluster has none.
StatusOr<server::BackupListing> ListOwnTimelines(backup::ObjectStore& store,
                                                 const std::string& recorded,
                                                 const BackupQuery& query);

}  // namespace kvorum::recovery
