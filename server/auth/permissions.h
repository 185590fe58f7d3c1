#pragma once
// Permissions: what one user may do with keys and with leases, request by request. Each member asks
// the same when it applies a write, and the one that is asked for a read before it answers.
//
// A lease is as good as its keys: attaching one more, renewing it and revoking it take the right to
// write all of them.
//
// Threads: any. Follows etcd server/etcdserver/apply/auth.go, server/etcdserver/v3_server.go
// checkLeaseRenew, checkLeaseTimeToLive.

#include <string_view>

#include "proto/rpc.pb.h"
#include "server/auth/auth_store.h"
#include "server/lease/lessor.h"

namespace kvorum::server {

class Permissions {
 public:
  // All outlive this.
  Permissions(const AuthStore& auth, const Lessor& lessor, const AuthInfo& user)
      : auth_(auth), lessor_(lessor), user_(user) {}

  Error MayPut(const etcdserverpb::PutRequest& request) const;
  Error MayDelete(const etcdserverpb::DeleteRangeRequest& request) const;
  // Everything that it names, in both branches, whichever is taken, and in txns within it.
  Error MayTxn(const etcdserverpb::TxnRequest& request) const;

  // Always for a lease that is not there.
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
