#pragma once
// Lists a survivor's timelines in the backup for `kvorumutl recover-quorum`. It reads only the
// names of objects, and so needs no key.

#include <string>

#include "cmd/kvorum/flags/flags.h"
#include "features/backup/store/object_store.h"
#include "features/recovery/backup_witness.h"

namespace kvorum {

// `flags` must outlive the result.
recovery::BackupWitness NewBackupWitness(const flags::Outcome& flags);

// `recorded` is the timeline in member/BACKUP, or "". Returns NotFound if the cluster has none.
StatusOr<server::BackupListing> ListOwnTimelines(backup::ObjectStore& store,
                                                 const std::string& recorded,
                                                 const recovery::BackupQuery& query);

}  // namespace kvorum
