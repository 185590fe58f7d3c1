#pragma once
// Predicts where the weaker permission checks of older etcd releases have a different result
// (server/membership/etcd_releases.h). These functions never decide whether access is allowed.
//
// Thread-safe. Follows the history of etcd server/etcdserver/apply/auth.go.

#include <optional>

#include "proto/rpc.pb.h"
#include "server/auth/auth_store.h"
#include "server/auth/permissions.h"
#include "server/membership/etcd_releases.h"

namespace kvorum::server {

// Returns the difference by which an older release would permit a txn that writes and that `user`
// is denied. Returns nullopt if the txn is permitted, cannot write, or is denied by every release.
std::optional<ReleaseDifference> OlderEtcdPermits(const etcdserverpb::TxnRequest& txn,
                                                  const Permissions& user);

// Returns true if a branch of `txn` has a put or a delete, at any depth.
bool HasWrite(const etcdserverpb::TxnRequest& txn);

// Returns true if `txn` has puts, and all of them are in nested txns.
bool HasOnlyNestedPuts(const etcdserverpb::TxnRequest& txn);

ClusterUsage UsageOf(const AuthStore& auth);

}  // namespace kvorum::server
