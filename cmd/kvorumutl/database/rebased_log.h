#pragma once
// Writes the WAL of an export whose backend is older than the last snapshot record.
//
// etcd replays from the last snapshot record, and refuses a database that is older. The new WAL
// therefore has a single snapshot record, at the backend's applied index, and every later entry.

#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "server/datadir/data_paths.h"
#include "wal/retained_entries.h"

namespace kvorum::utl {

// Durably creates `wal` and `snap` in `member_dir` from the WAL of `from`. `missing` are the
// entries between `backend` and the last snapshot record. `backend` may be null if they begin at
// entry 1.
Status WriteRebasedLog(Env& env, const server::DataPaths& from, mvcc::Backend* backend,
                       const wal::RetainedEntries& missing, const std::string& member_dir);

}  // namespace kvorum::utl
