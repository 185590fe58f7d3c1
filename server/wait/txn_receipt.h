#pragma once
// TxnReceipt: records that a txn took its success branch, even if its proposer received an error.
//
// A txn that timed out can still commit, and a txn that exceeds the quota is applied and then
// reported as kNoSpace. A caller that must undo such a txn attaches a receipt to its waiter
// (ProposalWaiter::receipt) and reads it after a later proposal of its own has been applied.
// The receipt stays empty if the member receives the txn as part of a snapshot.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <optional>

#include "proto/rpc.pb.h"

namespace kvorum::server {

class TxnReceipt {
 public:
  void Record(const etcdserverpb::TxnResponse& response) {
    absl::MutexLock lock(&mutex_);
    response_ = response;
  }
  // Returns nullopt unless the txn has been applied and has taken its success branch.
  std::optional<etcdserverpb::TxnResponse> response() const {
    absl::MutexLock lock(&mutex_);
    return response_;
  }

 private:
  mutable absl::Mutex mutex_;
  std::optional<etcdserverpb::TxnResponse> response_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
