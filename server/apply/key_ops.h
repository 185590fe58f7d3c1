#pragma once
// Put and DeleteRange on an open transaction, as standalone requests or as operations of a txn.
// Follows etcd server/etcdserver/txn/put.go, delete.go.

#include <functional>

#include "base/status.h"
#include "mvcc/store/store_txn.h"
#include "proto/rpc.pb.h"
#include "server/apply/txn_view.h"
#include "server/errors.h"

namespace kvorum::server {

using LeaseExists = std::function<bool(LeaseId)>;

// Validates a put against `view`. Returns kLeaseNotFound for an unknown lease, or kKeyNotFound if
// the put sets ignore_value or ignore_lease for a key that does not exist.
StatusOr<Error> CheckPut(const etcdserverpb::PutRequest& request, TxnView& view,
                         const LeaseExists& lease_exists);

// These execute a put that CheckPut accepted, and a deletion. If `want_response` is false, no
// caller waits for the response, and prev_kv is ignored.
Status DoPut(const etcdserverpb::PutRequest& request, bool want_response, mvcc::WriteTxn& txn,
             etcdserverpb::PutResponse* response);
Status DoDeleteRange(const etcdserverpb::DeleteRangeRequest& request, bool want_response,
                     mvcc::WriteTxn& txn, etcdserverpb::DeleteRangeResponse* response);

}  // namespace kvorum::server
