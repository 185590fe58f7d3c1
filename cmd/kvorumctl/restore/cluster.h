#pragma once
// The RPCs that restore-keys needs. Tests replace them.

#include <cstdint>

#include "base/status.h"
#include "cmd/kvorumctl/client/session.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl::restore {

// An error is final: the implementation has already retried temporary failures. Txn must be
// thread-safe.
class Cluster {
 public:
  virtual ~Cluster() = default;
  virtual StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) = 0;
  // Sets `*ambiguous` if an attempt whose response was lost may have taken effect.
  virtual StatusOr<etcdserverpb::TxnResponse> Txn(const etcdserverpb::TxnRequest& request,
                                                  bool* ambiguous) = 0;
  virtual StatusOr<bool> IsLeaseAlive(int64_t lease) = 0;
};

class RemoteCluster final : public Cluster {
 public:
  explicit RemoteCluster(Session& session) : session_(session) {}
  StatusOr<etcdserverpb::RangeResponse> Range(const etcdserverpb::RangeRequest& request) override;
  StatusOr<etcdserverpb::TxnResponse> Txn(const etcdserverpb::TxnRequest& request,
                                          bool* ambiguous) override;
  StatusOr<bool> IsLeaseAlive(int64_t lease) override;

 private:
  Session& session_;
};

// Returns true if a request or its response exceeds a limit, so that a smaller one may succeed.
bool IsTooLarge(const Status& status);
bool IsLeaseNotFound(const Status& status);

}  // namespace kvorum::ctl::restore
