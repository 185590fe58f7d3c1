#pragma once
// Implements a RangeRequest's sorting, revision filters and limit on top of the store.
//
// The store reads a key range in key order at one revision, counts it and stops at a limit. This
// file decides whether the limit can be pushed down, filters, sorts and sets `more`. It serves both
// the Range RPC and ranges inside a txn. Rows stay in their canonical encoding and are decoded only
// for filtering and sorting. Follows etcd server/etcdserver/txn/range.go.

#include <absl/functional/function_ref.h>

#include "base/status.h"
#include "mvcc/mvcc.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::server {

// Store::Range or WriteTxn::Range.
using RangeSource = absl::FunctionRef<StatusOr<mvcc::RangeResult>(const mvcc::KeyRange&,
                                                                  const mvcc::RangeOptions&)>;

// Executes a validated request. The Error reports a problem with the request, and a failed Status
// reports a storage failure. It has no side effects other than those of `source`.
StatusOr<Error> ExecuteRange(const etcdserverpb::RangeRequest& request, RangeSource source,
                             RangeResult* result);

// Returns the store options for `request`. The limit is pushed down only if the store can select
// the rows that remain after the filters and the sort.
mvcc::RangeOptions StoreOptionsOf(const etcdserverpb::RangeRequest& request);

// Applies the filters, the sort order and the limit to the store's result, and sets `more`.
void FinishRange(const etcdserverpb::RangeRequest& request, mvcc::RangeResult found,
                 RangeResult* result);

// Decodes the rows of `result` into `response`, and sets the revision in its header.
void FillRangeResponse(const RangeResult& result, etcdserverpb::RangeResponse* response);

// Converts a store error to the error that the client receives.
Error FromStore(mvcc::Error error);

}  // namespace kvorum::server
