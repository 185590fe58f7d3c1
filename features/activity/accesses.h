#pragma once
// Converts completed requests and watch responses to the accesses that a sample counts. The keys of
// the results point into the arguments.

#include <absl/container/inlined_vector.h>

#include "features/activity/counts.h"
#include "mvcc/watch/watchable_store.h"
#include "proto/rpc.pb.h"

namespace kvorum::activity {

using Accesses = absl::InlinedVector<Access, 2>;

Access AccessOf(const etcdserverpb::PutRequest& put);
Access AccessOf(const etcdserverpb::DeleteRangeRequest& deletion);
// Returns the operations that were executed, including nested ones. A transaction that executed
// none counts as a read of its first compared key, so that a failing compare-and-swap is visible.
Accesses AccessesOf(const etcdserverpb::TxnRequest& txn, const etcdserverpb::TxnResponse& response);
Accesses AccessesOf(const mvcc::WatchResponse& response);

}  // namespace kvorum::activity
