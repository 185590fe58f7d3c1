#include "tests/sim/network.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "tests/sim/peer_endpoint.h"

namespace kvorum::sim {

Network::Network(SeededScheduler* scheduler, size_t nodes, Duration latency,
                 const Distances& distances)
    : scheduler_(*scheduler),
      latency_(latency),
      draw_(scheduler->NewRandom()),
      hosts_(nodes, Host{.links = std::vector<Link>(nodes)}) {
  const Duration longest = distances.longest;
  for (size_t one = 0; one < nodes; ++one) {
    for (size_t other = 0; other < one; ++other) {
      hosts_[one].links[other].distance = hosts_[other].links[one].distance =
          distances.unequal ? draw_.LogUniform(longest / 16, longest) : longest;
    }
  }
}

Network::~Network() = default;

std::string Network::PeerUrl(size_t node) { return StrCat("http://10.0.0.", node + 1, ":2380"); }

std::string Network::SecondPeerUrl(size_t node) {
  return StrCat("http://10.0.1.", node + 1, ":2380");
}

std::optional<size_t> Network::NodeAt(const std::vector<std::string>& urls) const {
  for (size_t node = 0; node < hosts_.size(); ++node) {
    for (const std::string& url : urls) {
      if (url == PeerUrl(node) || url == SecondPeerUrl(node)) return node;
    }
  }
  return std::nullopt;
}

server::Peers* Network::Attach(size_t node, Process* process, Tap tap) {
  endpoints_.push_back(std::make_unique<PeerEndpoint>(this, node, process, std::move(tap)));
  return hosts_[node].endpoint = endpoints_.back().get();
}

join::JoinPort* Network::JoinPortOf(server::Peers* peers) {
  return static_cast<PeerEndpoint*>(peers);
}

void Network::HideReports(server::Peers* peers) {
  static_cast<PeerEndpoint*>(peers)->HideReports();
}

void Network::Detach(size_t node, bool host_is_up) {
  const PeerEndpoint* const ended = std::exchange(hosts_[node].endpoint, nullptr);
  if (!host_is_up) return;
  for (size_t peer = 0; peer < hosts_.size(); ++peer) {
    if (PeerEndpoint* const endpoint = Listening(peer)) endpoint->OnConnectionClosed(*ended);
  }
}

void Network::Cut(size_t from, size_t to, Duration time) {
  Duration& until = hosts_[from].links[to].cut_until;
  until = std::max(until, scheduler_.Now() + time);
}

void Network::Congest(size_t from, size_t to, Stream stream, Duration delay, Duration time) {
  hosts_[from].links[to].congestion[std::to_underlying(stream)] = {
      .delay = delay, .until = scheduler_.Now() + time};
}

void Network::Degrade(size_t node, const PacketLoss& loss, Duration time) {
  hosts_[node].loss = loss;
  hosts_[node].degraded_until = scheduler_.Now() + time;
}

void Network::RepeatLastMessages(size_t node, Duration time) {
  if (PeerEndpoint* const endpoint = Listening(node)) endpoint->RepeatLastMessages(time);
}

bool Network::IsCut(size_t from, size_t to) const {
  return scheduler_.Now() < hosts_[from].links[to].cut_until;
}

Duration Network::DrawStreamDelay(size_t from, size_t to, Stream stream) {
  const Congestion& congestion = hosts_[from].links[to].congestion[std::to_underlying(stream)];
  const Duration delay = Distance(from, to) + DrawLatency();
  return scheduler_.Now() < congestion.until ? delay + congestion.delay : delay;
}

const PacketLoss& Network::LossOf(size_t from, size_t to) const {
  for (const size_t node : {from, to}) {
    if (scheduler_.Now() < hosts_[node].degraded_until) return hosts_[node].loss;
  }
  return background_loss_;
}

Network::PeerEndpoint* Network::Listening(size_t node) const {
  PeerEndpoint* const endpoint = hosts_[node].endpoint;
  return endpoint != nullptr && endpoint->listening() ? endpoint : nullptr;
}

}  // namespace kvorum::sim
