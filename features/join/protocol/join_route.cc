#include "features/join/protocol/join_route.h"

#include <absl/strings/str_split.h>

#include "base/strings.h"
#include "server/peer/transport/routes.h"
#include "server/version.h"

namespace kvorum::join {
namespace {

http::Reply JoinReply(StatusOr<std::string> response) {
  if (!response.ok()) return http::TextReply(400, ToStd(response.status().message()));
  return {.headers = {{"Content-Type", "application/json"}}, .body = *std::move(response)};
}

}  // namespace

void JoinRoute::Handle(const std::shared_ptr<http::Exchange>& exchange) {
  if (!handlers_.on_request || exchange->request().path != kJoinPath) {
    return exchange->Respond(http::TextReply(404, "404 page not found"));
  }
  if (!server::peer::AllowMethod(exchange, "POST")) return;
  bodies_.Read(exchange, kMaxJoinMessageBytes, [this, exchange](StatusOr<std::string> body) {
    if (absl::IsResourceExhausted(body.status())) {
      return exchange->Respond(http::TextReply(413, "request body too large"));
    }
    if (!body.ok()) return exchange->Respond(http::TextReply(400, "error reading body"));
    // The members are destroyed in reverse order, so the loop outlives the exchange.
    const std::pair target(loop_, exchange);
    handlers_.on_request(*body, [target](StatusOr<std::string> response) {
      target.first->Post([to = target.second, reply = JoinReply(std::move(response))]() mutable {
        to->Respond(std::move(reply));
      });
    });
  });
}

void JoinRoute::Reject(const std::shared_ptr<http::Exchange>& exchange) const {
  const std::string urls = exchange->request().HeaderText("X-PeerURLs");
  if (!urls.empty() && handlers_.on_raft_request) {
    handlers_.on_raft_request(absl::StrSplit(urls, ','));
  }
  http::Reply reply = http::TextReply(503, "this member is waiting to join a cluster");
  reply.headers.emplace_back("X-Server-Version", server::kServerVersion);
  exchange->Respond(std::move(reply));
}

}  // namespace kvorum::join
