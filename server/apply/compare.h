#pragma once
// Evaluates the compare conditions of a txn. Follows etcd server/etcdserver/txn/txn.go.

#include "base/status.h"
#include "proto/rpc.pb.h"
#include "server/apply/txn_view.h"

namespace kvorum::server {

// Returns true if `compare` holds for every live key in its range. If there is no such key, a value
// comparison is false for every operator, and all other targets compare as zero. An unknown
// operator evaluates to true.
StatusOr<bool> Holds(const etcdserverpb::Compare& compare, TxnView& view);

}  // namespace kvorum::server
