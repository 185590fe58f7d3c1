#pragma once
// Brings a backend that is older than the WAL's last snapshot record up to that record, at startup.
//
// The entries are committed, so they are applied without Raft, a batch at a time. Loading them into
// the Raft log instead could take as much memory as the WAL takes disk space. The WAL is not
// changed, and a start that is interrupted resumes from the backend's last flush.

#include <memory>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "server/config.h"
#include "server/server.h"
#include "wal/retained_entries.h"

namespace kvorum::server {

// Applies `entries` to the backend of the member `self`, and then flushes and closes it.
// REQUIRES: the backend's applied index is that of `entries.after`.
Status CatchUpBackend(const Config& config, const Dependencies& deps, MemberId self,
                      std::unique_ptr<mvcc::Backend> backend, const wal::RetainedEntries& entries);

}  // namespace kvorum::server
