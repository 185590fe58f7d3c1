#pragma once
// Stateless validation of requests, before they reach the store or Raft. The functions are pure,
// and kOk means that the request is well-formed. The error texts are in api/wire/errors.cc.
//
// Follows etcd server/etcdserver/api/v3rpc/key.go (checkRangeRequest and related functions).

#include <cstdint>

#include "proto/rpc.pb.h"
#include "server/errors.h"

namespace kvorum::api {

// Fails with kEmptyKey, or with kInvalidSortOption for an unknown enum value.
server::Error CheckRange(const etcdserverpb::RangeRequest& request);

// Fails with kEmptyKey, or with kValueProvided or kLeaseProvided if a field is both set and
// ignored.
server::Error CheckPut(const etcdserverpb::PutRequest& request);

// Fails with kEmptyKey.
server::Error CheckDeleteRange(const etcdserverpb::DeleteRangeRequest& request);

// Returns the first failure of these checks:
//   1. The number of operations (kTooManyOps). Each level's longest list is subtracted from the
//      budget of its nested txns, so nesting counts but siblings do not add up.
//   2. The keys of the compares.
//   3. Each operation, depth first, by its own rules. An empty operation is kKeyNotFound.
//   4. Keys that either branch would modify twice (kDuplicateKey).
server::Error CheckTxn(const etcdserverpb::TxnRequest& request, int64_t max_ops);

// Returns true if more than `levels` txns are nested inside `request`, one within the other.
bool NestsDeeperThan(const etcdserverpb::TxnRequest& request, int levels);

// Returns true if both branches contain only ranges. A nested txn counts as a write, whatever it
// contains, because its branch is not known before it runs.
bool IsReadOnly(const etcdserverpb::TxnRequest& request);

// Returns true if every range in both branches is serializable, including when there are none.
bool IsSerializable(const etcdserverpb::TxnRequest& request);

}  // namespace kvorum::api
