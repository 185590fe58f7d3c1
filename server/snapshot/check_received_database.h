#pragma once
// Validates a snapshot from a peer before the member accepts it.
//
// Once the WAL records a snapshot, the member cannot run without loading it. A bbolt file has no
// checksums on its data pages, so every record that the member will decode is decoded here first.

#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "raft/types.h"

namespace kvorum::server {

// Returns an error if the bbolt file at `path` cannot be loaded, or is not at Raft index `index`.
Status CheckReceivedDatabase(Env& env, const std::string& path, Index index);

// Returns an error if a member cannot load `backend`, an adopted checkpoint, or if it is not at the
// position of `snapshot`. It builds no second key index, and closes the backend.
Status CheckReceivedBackend(std::unique_ptr<mvcc::Backend> backend,
                            const raft::SnapshotMetadata& snapshot);

}  // namespace kvorum::server
