#pragma once
// MemberRoute sends read-only RPCs to one particular member: directly if a connection leads to it,
// and otherwise through the relay of another member (proto/relay.proto). The header of every
// response is checked, because a load balancer or a tunnel can lead elsewhere at any time.
//
// One thread at a time may use a route. Routes may share their connections.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "cmd/kvorumctl/client/connection.h"

namespace google::protobuf {
class Message;
}

namespace kvorum::ctl {

class MemberRoute {
 public:
  using Relays = std::vector<std::shared_ptr<Connection>>;

  // Creates a route to whichever member responds at `direct`.
  explicit MemberRoute(std::shared_ptr<Connection> direct) : direct_(std::move(direct)) {}
  // `direct` may be null. `relays` lead to members of `cluster`, and are tried in order.
  MemberRoute(ClusterId cluster, MemberId id, std::shared_ptr<Connection> direct, Relays relays)
      : cluster_(cluster), id_(id), direct_(std::move(direct)), relays_(std::move(relays)) {}

  // Like Connection::Call. If the direct connection fails or leads elsewhere, the relay is used,
  // and after a success it stays in use. The member's own errors are returned unchanged. The
  // relay's errors are:
  //
  //   FailedPrecondition  The member is running, but cannot serve the request through the relay.
  //   NotFound            No endpoint has the relay.
  //   Unavailable         Any other failure.
  Status Call(const std::string& method, const google::protobuf::Message& request,
              google::protobuf::Message* response, const CallOptions& options);

  // Returns the direct connection, or null if the relay is in use.
  Connection* direct() const { return direct_.get(); }
  // Returns the endpoint that is in use. REQUIRES: a Call has succeeded.
  const std::string& endpoint() const { return (direct_ ? direct_ : relays_.front())->endpoint(); }

 private:
  Status CallRelayed(const google::protobuf::Message& request, google::protobuf::Message* response,
                     const CallOptions& options);
  Status CheckSender(const google::protobuf::Message& response) const;

  ClusterId cluster_;
  MemberId id_;  // 0 if any member may respond.
  std::shared_ptr<Connection> direct_;
  Relays relays_;
};

}  // namespace kvorum::ctl
