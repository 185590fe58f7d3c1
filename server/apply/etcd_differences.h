#pragma once
// Requests that etcd and kvorum would apply differently, and how they are kept out of the Raft log.
//
// An entry does not say which program proposed it, and released versions of kvorum replay the same
// WAL, so the result of applying an entry never changes between kvorum releases. Instead, a request
// is normalized or rejected before it is proposed, and an entry that arrives anyway is reported.
// older_requests.h covers the further differences of etcd 3.4 to 3.7.0. See
// docs/design/mixed-clusters.md.
//
// These functions may be called on any thread.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "proto/raft_internal.pb.h"
#include "server/auth/auth_store.h"
#include "server/lease/lessor.h"

namespace kvorum::server {

enum class EtcdDifference {
  kNone,
  kReversedRange,            // etcd denies a txn that kvorum's apply path permits.
  kPermissionOrder,          // etcd's unstable sort orders a role's permissions differently.
  kUnknownPermissionFields,  // etcd drops them, and kvorum stores them.
  kPasswordEncoding,         // etcd rejects a password hash that is not strict base64.
  kNameTooLong,              // etcd exits, because the name exceeds bbolt's key size limit.
};

// Returns how applying `request` to the current state could differ from etcd's result.
EtcdDifference FindEtcdDifference(const etcdserverpb::InternalRaftRequest& request,
                                  const AuthStore& auth, const Lessor& lessor);

// Returns an explanation for a client or the server log.
std::string_view Explain(EtcdDifference difference);

// Rewrites `request` so that etcd and kvorum apply it alike in every state. Only kPermissionOrder
// and kNameTooLong can remain. Returns true if the request changed. REQUIRES: the header already
// names the user, if there is one.
bool Normalize(etcdserverpb::InternalRaftRequest* request);

// Returns the user or role that a divergent request concerns, shortened for the server log.
std::string SubjectOfDifference(const etcdserverpb::InternalRaftRequest& request);

// Applied entries that diverge for one reason. The details are those of the first entry.
struct DivergentEntries {
  Index index;
  std::string request;
  std::string subject;
  std::string reason;
  int64_t entries = 1;
};
// Logs an error, and counts the entries in kvorum_divergent_entries_total.
void ReportDivergentEntries(const DivergentEntries& report);

}  // namespace kvorum::server
