#pragma once
// RpcRelay performs the page's /v3/ requests as RPCs. It does not use a member's JSON gateway,
// which may be disabled and refuses certificate logins.
//
// An RPC carries the token of a login in the browser if there is one, and otherwise that of the
// command line. If a member rejects the latter, the relay logs in and repeats the RPC once, which
// is safe because a rejected RPC has no effect. An advertised URL receives a password, a token or
// any RPC that is not diagnostic only after it has named this cluster.
//
// Thread-safe. The methods block until the RPC completes or is cancelled.

#include <google/protobuf/message.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/status.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/console/endpoints.h"
#include "cmd/kvorumctl/console/login.h"
#include "cmd/kvorumctl/console/routes.h"
#include "cmd/kvorumctl/console/translation.h"
#include "net/http/exchange.h"

namespace kvorum::ctl::console {

// One request of the page.
struct RpcCall {
  const RpcRoute& route;
  CallHeaders headers;
  std::string json;
  Connection& connection;
  Cancellation& cancellation;
};

class RpcRelay {
 public:
  // `token` is as for Login. `client` and `endpoints` must outlive this object.
  RpcRelay(const Client& client, Endpoints& endpoints, std::optional<std::string> token)
      : client_(client), endpoints_(endpoints), login_(std::move(token)) {}

  // Returns the response to a unary RPC. A member list or a status also updates the endpoints.
  http::Reply Call(const RpcCall& call);
  // Writes a watch's responses to `exchange`, as fast as the browser reads them, and finishes it.
  void Watch(const RpcCall& call, http::Exchange& exchange);

 private:
  using Attempt = std::function<Status(const CallOptions&)>;

  StatusOr<http::Reply> TryCall(const RpcCall& call);
  // Starts the watch, and waits for its first response.
  StatusOr<std::unique_ptr<Stream>> OpenWatch(const RpcCall& call,
                                              etcdserverpb::WatchResponse* first);
  // Connects, and runs `attempt` once or twice with the appropriate token.
  Status Run(const RpcCall& call, const Attempt& attempt);
  Status RunWithLogin(const RpcCall& call, const Attempt& attempt);
  Status RunWithToken(const RpcCall& call, const std::string& token, const Attempt& attempt) const;
  StatusOr<std::string> LogIn(const RpcCall& call);
  // Waits for a connection that is being established, for at most the dial timeout.
  Status AwaitConnection(const RpcCall& call) const;
  // Returns an error if `connection` is to an advertised URL that leads to another cluster.
  Status Verify(const RpcCall& call, Connection& connection) const;
  Status CheckMaySendSecret(const Connection& connection) const;

  const Client& client_;
  Endpoints& endpoints_;
  Login login_;
};

}  // namespace kvorum::ctl::console
