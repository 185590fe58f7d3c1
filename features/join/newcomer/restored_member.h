#pragma once
// Creates the files of a founder whose cluster starts from a backup. They are those of a member
// that has opened the result of `snapshot restore`: the WAL records a snapshot after the founders'
// entries, so the leader sends a later member a snapshot instead of a log that lacks the data.

#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "features/join/backup_source.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/config.h"
#include "server/datadir/data_paths.h"

namespace kvorum::join {

// Returns the directory for the temporary files of a restore.
std::string RestoreDir(const server::DataPaths& paths);
// Removes all temporary files of a restore. It writes nothing if there are none.
Status RemoveRestoreFiles(Env& env, const server::DataPaths& paths);

// Creates the WAL and then the backend, and removes the temporary files. A crash leaves no WAL, a
// WAL without a backend, which Bootstrap refuses, or a complete member.
// REQUIRES: the member has no WAL, and `file` is in RestoreDir.
Status CreateRestoredMember(const server::Config& config, Env& env, Clock& clock,
                            const server::ClusterPlan& plan, const RestoredFile& file);

}  // namespace kvorum::join
