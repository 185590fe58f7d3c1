#include "features/join/protocol/transport_port.h"

#include <functional>
#include <utility>

namespace kvorum::join {

TransportPort::TransportPort(server::peer::Transport* transport) : transport_(*transport) {
  transport->Mount(kJoinPath, std::bind_front(&JoinRoute::Handle, route_));
}

void TransportPort::ServeJoins(Handlers handlers) {
  const std::shared_ptr<http::IoLoop>& loop = transport_.accept_loop();
  loop->PostAndWait([&] { route_->SetHandlers(loop, std::move(handlers)); });
  transport_.ServeEarly(std::bind_front(&JoinRoute::Reject, route_));
}

void TransportPort::SendJoinRequest(const std::string& url, const std::string& address,
                                    std::string request, Duration timeout, Done done) {
  transport_.PostJson(url,
                      {.path = kJoinPath,
                       .body = std::move(request),
                       .max_reply_bytes = kMaxJoinMessageBytes,
                       .remote_address = address},
                      timeout, [done = std::move(done)](StatusOr<std::string> response) {
                        if (!absl::IsUnimplemented(response.status()))
                          return done(std::move(response));
                        done(absl::UnimplementedError("the server does not run with --auto-join"));
                      });
}

}  // namespace kvorum::join
