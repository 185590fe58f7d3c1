#pragma once
// A txn runs in three steps, so that it is atomic. ChoosePath decides which branch the txn and each
// nested txn take. CheckPath validates every operation on that path. Both see the state before the
// txn. The operations are then executed, and can no longer be rejected.
//
// As a result, a nested compare does not see earlier writes of the same txn, and a put with
// ignore_value requires the key to exist before the txn. Follows etcd server/etcdserver/txn/txn.go.

#include <optional>
#include <vector>

#include "base/status.h"
#include "proto/rpc.pb.h"
#include "server/apply/key_ops.h"
#include "server/apply/txn_view.h"
#include "server/errors.h"

namespace kvorum::server {

// Which branch each txn takes.
struct TxnPath {
  bool succeeded = false;
  std::vector<TxnPath> nested;  // The paths of the nested txns in the taken branch, in order.

  const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& Taken(
      const etcdserverpb::TxnRequest& txn) const {
    return succeeded ? txn.success() : txn.failure();
  }
};

StatusOr<TxnPath> ChoosePath(const etcdserverpb::TxnRequest& txn, TxnView& view);

// Returns the error of the first invalid operation on the path, or kOk.
StatusOr<Error> CheckPath(const etcdserverpb::TxnRequest& txn, const TxnPath& path, TxnView& view,
                          const LeaseExists& lease_exists);

// Returns true if a put on the path has ignore_value or ignore_lease for a key that an earlier
// operation deletes with range_end "\0" (all keys from a given key). api/validate rejects such a
// txn, but etcd and earlier releases of kvorum propose it. etcd panics when it applies it.
bool KeepsWhatItDeletes(const etcdserverpb::TxnRequest& txn, const TxnPath& path);

// Executes the whole txn on the apply stage, or returns an error and changes nothing. If
// `want_response` is false, no caller waits for the response, and ranges and prev_kv are skipped.
// The caller must end `txn`.
StatusOr<Error> ApplyTxn(const etcdserverpb::TxnRequest& request, bool want_response,
                         const mvcc::Store& store, mvcc::WriteTxn& txn,
                         const LeaseExists& lease_exists, etcdserverpb::TxnResponse* response);

// Executes a read-only txn on any thread. REQUIRES: all its operations are ranges.
StatusOr<Error> ReadTxn(const etcdserverpb::TxnRequest& request, const mvcc::Store& store,
                        etcdserverpb::TxnResponse* response);

// Like ReadTxn, but within the limits of MemoryView. Returns nullopt if the txn cannot be served
// that way, and `response` is then unspecified.
std::optional<Error> ReadTxnInMemory(const etcdserverpb::TxnRequest& request,
                                     const mvcc::Store& store, etcdserverpb::TxnResponse* response);

}  // namespace kvorum::server
