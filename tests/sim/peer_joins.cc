// The join port of Network::PeerEndpoint. Unlike other requests, a join request may be duplicated,
// and may reach a later process than the one that ran when it was sent.

#include "tests/sim/coverage.h"
#include "tests/sim/peer_endpoint.h"

namespace kvorum::sim {
namespace {

CoveragePoint join_request_duplicated("fault: join request duplicated");

}  // namespace

void Network::PeerEndpoint::SendJoinRequest(const std::string& url, const std::string& /*address*/,
                                            std::string request, Duration timeout, Done done) {
  if (stopped_) return done(absl::CancelledError("canceled"));
  const uint64_t number = ++requests_sent_;
  pending_[number] = [done](server::Error) { done(absl::CancelledError("canceled")); };
  const auto finish_after = [this, number, done](Duration delay, StatusOr<std::string> response) {
    process_.After(delay, "peer-ask", [this, number, done, response = std::move(response)] {
      if (pending_.erase(number) > 0) done(response);
    });
  };
  finish_after(timeout, absl::DeadlineExceededError("request timed out"));
  const size_t to = network_.NodeAt({url}).value();
  if (network_.draw_.OneIn(network_.LossOf(node_, to).duplicate_one_in)) {
    join_request_duplicated.Hit();
    DeliverJoinRequest(to, request, network_.DrawLongDelay(), [](const auto&) {});
  }
  const std::optional<Duration> transit = DrawTransit(node_, to);
  if (!transit) return;
  DeliverJoinRequest(to, request, *transit,
                     [this, to, finish_after](const StatusOr<std::string>& response) {
                       const std::optional<Duration> back = DrawTransit(to, node_);
                       if (back) finish_after(*back, response);
                     });
}

void Network::PeerEndpoint::DeliverJoinRequest(size_t to, const std::string& request,
                                               Duration delay, const Done& respond) {
  network_.scheduler_.world().After(delay, "join request", [this, to, request, respond] {
    PeerEndpoint* const receiver = network_.hosts_[to].endpoint;
    const Status refused = absl::UnavailableError("connection refused");
    if (receiver == nullptr) return respond(refused);
    receiver->process_.Post("peer", [receiver, request, respond, refused] {
      if (receiver->stopped_ || !receiver->joins_.on_request) return respond(refused);
      receiver->joins_.on_request(request, respond);
    });
  });
}

void Network::PeerEndpoint::DialWaitingPeers() {
  for (const auto& [id, node] : peers_) {
    PeerEndpoint* const other = network_.hosts_[node].endpoint;
    if (other == nullptr || network_.IsCut(node_, node)) continue;
    if (other->listening() || !other->joins_.on_raft_request) continue;
    other->process_.Post("peer", [other, from = node_] {
      if (other->joins_.on_raft_request) other->joins_.on_raft_request({PeerUrl(from)});
    });
  }
}

}  // namespace kvorum::sim
