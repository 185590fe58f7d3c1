#pragma once
// RelayService implements kvorumpb.Relay, which etcd does not have.

#include "api/rpc/service.h"
#include "features/relay/protocol.h"

namespace kvorum::relay {

class Relay;

class RelayService final : public api::Service {
 public:
  // `relay` must outlive this object.
  RelayService(const api::ServiceContext& context, Relay* relay);

 private:
  api::Task<grpc::Status> Ask(api::StreamCall& call);
  Caller CallerOf(const api::CallContext& context) const;
  Duration TimeoutOf(const kvorumpb::RelayRequest& request) const;

  Relay& relay_;
};

}  // namespace kvorum::relay
