#pragma once
// Applier: what a committed request does to the state. The state has one (backend_applier.h); the
// reasons to refuse a request, or to answer otherwise than it went, are wrappers around it:
//
//   AlarmApplier(AuthApplier(QuotaApplier(BackendApplier)))
//
// Every member applies the same requests to the same state and so must decide alike: a wrapper may
// look at replicated state (alarms, users and roles) to refuse. Differences between members (their
// quota) may only change the answer.
//
// Threads: the apply stage. Follows etcd server/etcdserver/apply.

#include <string>
#include <string_view>

#include "proto/raft_internal.pb.h"
#include "server/apply/parse_logged.h"
#include "server/errors.h"
#include "server/server.h"

namespace kvorum::server {

// The kind of a request, where only one of its fields may be set.
enum class RequestKind {
  kNone,  // no field that we know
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
  kAuthChange,    // of users, roles, or whether authentication is on
  kAuthenticate,  // a login
  kDowngradeInfoSet,
  // Only members that run etcd put these into the log: questions about users and roles, and what
  // only etcd's tests log.
  kWithoutEffect,
};
RequestKind KindOf(const etcdserverpb::InternalRaftRequest& request);

struct ApplyContext {
  RequestKind kind = RequestKind::kNone;  // the request's
  // Somebody waits for the response.
  bool want_response = false;
  Index index;  // the entry's
};

struct ApplyResult {
  Error error = Error::kOk;
  ApplyResponse response;
  // This member is out of space and should say so to the cluster.
  bool raise_no_space = false;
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
// The name of the field that is set, for the log; "" if none is.
std::string FieldNameOf(const etcdserverpb::InternalRaftRequest& request);

}  // namespace kvorum::server
