#pragma once
// A restore that replays log entries builds a RocksDB backend for that purpose. It leaves
// that backend in member/store-<n>, so that the first start need not build it again from `snap/db`.
//
// STORE does not name a prebuilt backend, and it has no applied index. Every start that does not
// use it, also one of an earlier release, therefore deletes it as an unfinished import. A start
// uses it only if the WAL is fresh from the restore, and if `snap/db` still has the fingerprint
// that the backend records. A run of etcd changes both.

#include <optional>
#include <string>

#include "mvcc/boltfile/import.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

struct PrebuiltSource {
  std::string backend;      // A closed backend without an applied index, which is not modified.
  std::string fingerprint;  // That of the equivalent `snap/db`, if any (file_checksum.h).
  // If set, this becomes the current revision, and all earlier revisions are compacted.
  // REQUIRES: it is above the backend's revision.
  std::optional<Revision> bump_to;
};

// Durably creates store-<start> from links to the source's files, or else from copies. It clears
// the alarms, because they name former members. REQUIRES: the member has no other data.
Status CreatePrebuiltBackend(Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
                             Index start, const PrebuiltSource& source);

// Returns true if `dir` was prebuilt for this member and the present `snap/db`, and all of its
// checksums match. Writes nothing.
bool IsPrebuiltBackend(Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
                       const std::string& dir);

// Opens store-<start> as if it had just been imported. Its next commit removes the fingerprint.
StatusOr<mvcc::boltfile::ImportedStore> OpenPrebuiltBackend(Env& env, const DataPaths& paths,
                                                            Index start);

// Adds the deletion of all rows of `bucket` to the backend's batch.
Status ClearBucket(mvcc::Backend& backend, mvcc::Bucket bucket);

}  // namespace kvorum::server
