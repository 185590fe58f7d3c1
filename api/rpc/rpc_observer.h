#pragma once
// An RpcObserver sees the user, the keys and the outcome of every RPC, and changes none of them.
//
// Service reports the end of each RPC, so a new method needs no code for that. Handlers report the
// other events through the ObservedCall of their RPC. All event loops and pools call an observer at
// once, and it must not block.

#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "api/transport/call_context.h"
#include "api/wire/byte_buffer.h"
#include "server/caller.h"
#include "server/server.h"

namespace kvorum::api {

class ObservedCall;
class UnaryCall;

class RpcObserver {
 public:
  virtual ~RpcObserver() = default;
  // An inactive observer receives no events, and handlers do no work for it.
  virtual bool active() const { return true; }

  // The client may read these keys, or those of a read-only txn, and is about to.
  virtual void OnRead(ObservedCall&, std::string_view /*key*/, std::string_view /*range_end*/) {}
  virtual void OnReadTxn(ObservedCall&, const etcdserverpb::TxnRequest&) {}
  // The permission check of a new watch had this result.
  virtual void OnWatch(ObservedCall&, std::string_view /*key*/, std::string_view /*range_end*/,
                       server::Error) {}
  // The client is about to receive a snapshot of this revision.
  virtual void OnSnapshot(ObservedCall&, Revision) {}
  // The RPC is about to propose. The observer may set ObservedCall::caller for the proposal.
  virtual void OnPropose(ObservedCall&) {}

  // A range response, or a chunk of one, has this size.
  virtual void OnRangeDone(ObservedCall&, std::string_view /*key*/, size_t /*bytes*/,
                           bool /*last*/) {}
  virtual void OnReadTxnDone(ObservedCall&, const etcdserverpb::TxnRequest&,
                             const etcdserverpb::TxnResponse&) {}
  virtual void OnEventsSent(ObservedCall&, const mvcc::WatchResponse&) {}
  // The request of a unary RPC was applied. It is left encoded, so that a write keeps no copy.
  virtual void OnWriteDone(ObservedCall&, const UnaryCall&, const server::ApplyResponse&) {}
  // A request that the handler has composed for the client, as for a lock, was applied.
  virtual void OnComposedWriteDone(ObservedCall&, const etcdserverpb::InternalRaftRequest&,
                                   const server::ApplyResponse&) {}
  // `request` is empty for a stream, and if the handler has released it.
  virtual void OnEnd(ObservedCall&, const grpc::Status&, const ByteBuffer& /*request*/) {}
};

using RpcObservers = std::span<const std::unique_ptr<RpcObserver>>;

// One RPC as its observers see it. Used by one thread at a time.
class ObservedCall {
 public:
  static constexpr size_t kMaxTargetBytes = 1024;

  // An internal call has no observers. `context` must outlive this object.
  explicit ObservedCall(const CallContext& context) : context(context) {}
  // The arguments must outlive this object.
  void Begin(RpcObservers observers, std::string_view service_name, std::string_view method_name) {
    observers_ = observers;
    service = service_name;
    method = method_name;
  }

  // Calls `event`, such as &RpcObserver::OnRead, on each active observer.
  template <typename Event, typename... Args>
  void Notify(Event event, const Args&... args) {
    for (const std::unique_ptr<RpcObserver>& observer : observers_) {
      if (observer->active()) ((*observer).*event)(*this, args...);
    }
  }
  bool has_active_observer() const;
  // Reports OnPropose, and returns the value for ProposalWaiter::caller.
  std::shared_ptr<const server::Caller> CallerForProposal();
  // Keeps the beginning of the keys, for an RPC whose request is not available at its end.
  void SetKeys(std::string_view first, std::string_view end, bool is_write = false);

  const CallContext& context;
  std::string_view service;  // Such as "etcdserverpb.KV".
  std::string_view method;
  // The target of the RPC, if its handler has set one.
  std::string key;
  std::string range_end;
  bool writes = false;
  int64_t lease = 0;
  // The client as it was last identified, and whether Caller::denial_recorded was set earlier.
  std::shared_ptr<const server::Caller> caller;
  bool denial_recorded = false;

 private:
  RpcObservers observers_;
};

}  // namespace kvorum::api
