#pragma once
// Visits the puts of a txn without executing it.

#include "proto/rpc.pb.h"

namespace kvorum::server {

// Calls `visit` for the puts of all branches, including those of nested txns.
template <typename Visit>
void ForEachPut(const etcdserverpb::TxnRequest& txn, const Visit& visit) {
  for (const auto* const branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) visit(op.request_put());
      if (op.has_request_txn()) ForEachPut(op.request_txn(), visit);
    }
  }
}

}  // namespace kvorum::server
