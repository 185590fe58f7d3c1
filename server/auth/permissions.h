#pragma once
// Permissions checks one user's access to the keys and leases that a request touches. Every member
// makes the same check when it applies a write. For a read, only the serving member checks.
//
// Access to a lease follows from its keys. Attaching a key, renewing and revoking all require write
// permission on every attached key.
//
// Thread-safe. Follows etcd server/etcdserver/apply/auth.go, server/etcdserver/v3_server.go
// checkLeaseRenew, checkLeaseTimeToLive.

#include <string_view>

#include "proto/rpc.pb.h"
#include "server/auth/auth_store.h"
#include "server/lease/lessor.h"

namespace kvorum::server {

class Permissions {
 public:
  // The arguments must outlive this object.
  Permissions(const AuthStore& auth, const Lessor& lessor, const AuthInfo& user)
      : auth_(auth), lessor_(lessor), user_(user) {}

  // Each check returns kOk if access is allowed, and otherwise the error for the client.
  Error MayPut(const etcdserverpb::PutRequest& request) const;
  Error MayDelete(const etcdserverpb::DeleteRangeRequest& request) const;
  // Checks all comparisons and the operations of both branches, including nested transactions.
  Error MayTxn(const etcdserverpb::TxnRequest& request) const;

  // These return kOk if the lease does not exist.
  Error MayWriteKeysOf(LeaseId lease) const;
  Error MayReadKeysOf(LeaseId lease) const;
  // Does one step of MayWriteKeysOf: checks up to kLeaseKeysPerStep keys and advances `cursor`.
  Error MayWriteNextKeysOf(LeaseId lease, KeyCursor* cursor) const;

 private:
  using Check = Error (AuthStore::*)(const AuthInfo&, std::string_view, std::string_view) const;

  Error MayDo(const etcdserverpb::RequestOp& op) const;
  Error MayDoWithKeysOf(LeaseId lease, Check may) const;
  Error MayDoWithNextKeysOf(LeaseId lease, Check may, KeyCursor* cursor) const;

  const AuthStore& auth_;
  const Lessor& lessor_;
  const AuthInfo& user_;
};

}  // namespace kvorum::server
