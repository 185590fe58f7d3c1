#pragma once
// Finds an entry that kvorum must not replay for an older etcd, because that etcd may already have
// applied it with another result (server/membership/etcd_releases.h).
//
// A data directory shows the cluster version but not the patch release, so the oldest patch release
// is assumed. The entries are judged without being applied. If the result depends on state that
// earlier entries may have changed, the entry is reported. A false report costs a restart of etcd.

#include <optional>
#include <span>
#include <string>

#include "base/raft_entry.h"
#include "base/release.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "server/auth/auth_store.h"

namespace kvorum::server {

struct AmbiguousEntry {
  Index index;
  std::string reason;  // A clause that follows the name of a release, such as "etcd 3.5 ".
};

// Returns the first such entry of `entries`, which are those after the consistent index of
// `database` (bolt_backend.h). `auth` must be loaded from `database`. Ignores membership changes.
// Reads all key revisions only if a user other than root attaches a lease in a txn.
StatusOr<std::optional<AmbiguousEntry>> FindAmbiguousEntry(const Release& release,
                                                           mvcc::Backend& database,
                                                           const AuthStore& auth,
                                                           std::span<const LogEntry> entries);

}  // namespace kvorum::server
