#pragma once
// RelayService implements kvorumpb.Relay, which etcd does not have.

#include "api/rpc/service.h"
#include "features/relay/protocol.h"

namespace kvorum::api::relay {

class Relay;

class RelayService final : public Service {
 public:
  // `relay` must outlive this object.
  RelayService(const ServiceContext& context, Relay* relay);

 private:
  Task<grpc::Status> Ask(StreamCall& call);
  Caller CallerOf(const CallContext& context) const;
  Duration TimeoutOf(const kvorumpb::RelayRequest& request) const;

  Relay& relay_;
};

}  // namespace kvorum::api::relay
