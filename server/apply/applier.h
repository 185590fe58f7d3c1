#pragma once
// An Applier applies a committed request to the replicated state. BackendApplier
// (backend_applier.h) makes the changes, and decorators around it reject requests or alter their
// responses:
//
//   AlarmApplier(AuthApplier(QuotaApplier(BackendApplier)))
//
// Every member applies the same requests to the same state and must reach the same result. A
// decorator may therefore reject a request only on the basis of replicated state (alarms, users and
// roles). Per-member settings, such as the quota, may only change the response.
//
// Appliers run on the apply stage. Follows etcd server/etcdserver/apply.

#include <absl/container/btree_set.h>

#include <string>
#include <string_view>

#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/lenient_protobuf.h"
#include "server/metrics.h"
#include "server/server.h"

namespace kvorum::server {

// Identifies the request field that is set in an InternalRaftRequest. Only one may be set.
enum class RequestKind {
  kNone,  // No known field is set.
  kRange,
  kPut,
  kDeleteRange,
  kTxn,
  kCompaction,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseCheckpoint,
  kAlarm,
  kClusterVersionSet,
  kMemberAttrSet,
  kAuthChange,    // Changes users or roles, or enables or disables authentication.
  kAuthenticate,  // A login.
  kDowngradeInfoSet,
  // Only etcd members propose these: reads of users and roles, and requests of etcd's own tests.
  kWithoutEffect,
};
RequestKind KindOf(const etcdserverpb::InternalRaftRequest& request);
// Returns the label under which the metrics count a request of this kind.
Operation OperationOf(RequestKind kind);

struct ApplyContext {
  RequestKind kind = RequestKind::kNone;  // The kind of the request.
  // True if a caller on this member waits for the response.
  bool want_response = false;
  Index index;  // The index of the entry.
};

struct ApplyResult {
  Error error = Error::kOk;
  ApplyResponse response;
  // True if this member exceeds its quota and must raise the NOSPACE alarm.
  bool raise_no_space = false;
  // These describe effects that the response does not show, for an ApplyObserver.
  bool alarms_unchanged = false;                   // An alarm request had no effect.
  absl::btree_set<std::string> revoked_keys = {};  // The keys that were deleted with a lease.
};

class Applier {
 public:
  virtual ~Applier() = default;
  virtual ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                            const ApplyContext& context) = 0;
};

// Returns the kind of a serialized request without parsing it, or kNone if it is not known.
RequestKind KindOfSerialized(std::string_view request);
// Returns true if a request that a peer forwards may enter the Raft log: this build can apply it.
inline bool MayBeLogged(std::string_view request) {
  return KindOfSerialized(request) != RequestKind::kNone;
}
// Returns the name of the request field that is set, for the server log, or "" if none is.
std::string FieldNameOf(const etcdserverpb::InternalRaftRequest& request);

}  // namespace kvorum::server
