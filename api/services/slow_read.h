#pragma once
// Logs a Range or read-only Txn that took longer than --warning-apply-duration. As in etcd, the
// logged size is that of the response before its header is completed. Follows etcd
// server/etcdserver/txn/util.go WarnOfExpensiveReadOnlyRangeRequest and
// WarnOfExpensiveReadOnlyTxnRequest.

#include "api/rpc/call.h"
#include "api/rpc/interceptors.h"
#include "base/clock.h"
#include "proto/rpc.pb.h"
#include "server/errors.h"

namespace kvorum::api {

struct ReadTime {
  Duration took{};
  Duration limit{};
};

// Both functions do nothing for a read within the limit. The header of `reply` must be complete;
// `interceptors` is used to subtract the fields that it added.
void WarnIfSlowRange(const CallContext& context, const etcdserverpb::RangeRequest& request,
                     const Reply& reply, const Interceptors& interceptors, const ReadTime& time);
// The header of `response` must contain only the revision. `response` is ignored on error.
void WarnIfSlowTxn(const CallContext& context, const etcdserverpb::TxnRequest& request,
                   server::Error error, const etcdserverpb::TxnResponse& response,
                   const ReadTime& time);

}  // namespace kvorum::api
