#pragma once
// ActivityRecorder counts the completed operations of RPCs in the running samples (monitor.h).
// It is active only while a sample runs.

#include <span>
#include <string_view>

#include "api/rpc/authenticator.h"
#include "api/rpc/call.h"
#include "api/rpc/rpc_observer.h"
#include "features/activity/monitor.h"

namespace kvorum::activity {

class ActivityRecorder final : public api::RpcObserver {
 public:
  // `authenticator` must outlive the last RPC.
  explicit ActivityRecorder(const api::Authenticator* authenticator)
      : authenticator_(*authenticator) {}

  Monitor& monitor() { return monitor_; }

  bool active() const override { return monitor_.sampling(); }
  void OnRangeDone(api::ObservedCall& call, std::string_view key, size_t bytes, bool last) override;
  void OnReadTxnDone(api::ObservedCall& call, const etcdserverpb::TxnRequest& txn,
                     const etcdserverpb::TxnResponse& response) override;
  void OnEventsSent(api::ObservedCall& call, const mvcc::WatchResponse& response) override;
  // These count a Put, DeleteRange or Txn, and ignore other proposals.
  void OnWriteDone(api::ObservedCall& call, const api::UnaryCall& unary,
                   const server::ApplyResponse& response) override;
  void OnComposedWriteDone(api::ObservedCall& call,
                           const etcdserverpb::InternalRaftRequest& request,
                           const server::ApplyResponse& response) override;

 private:
  void Record(const api::CallContext& context, std::span<const Access> accesses);

  Monitor monitor_;
  const api::Authenticator& authenticator_;
};

}  // namespace kvorum::activity
