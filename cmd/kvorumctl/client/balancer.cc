#include "cmd/kvorumctl/client/balancer.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "net/dial/channels.h"
#include "proto/health.pb.h"

namespace kvorum::ctl {
namespace {

// If a random balancer has one unusable backend of three, all 8 connections select it in 0.02% of
// the attempts.
constexpr int kSpareConnections = 7;
// The time that the first connection has before the spare ones are dialed.
constexpr Duration kSpareDelay = std::chrono::milliseconds(500);
constexpr Duration kBackendPollInterval = std::chrono::milliseconds(5);

// etcd and kvorum reject an RPC for these two reasons before they check for a user.
bool IsLearnerOrLeaderless(Connection& connection, TimePoint deadline) {
  const grpc::health::v1::HealthCheckRequest request;
  grpc::health::v1::HealthCheckResponse response;
  const Status status = connection.Call("/grpc.health.v1.Health/Check", request, &response,
                                        {.deadline = deadline, .require_leader = true});
  return IsNoLeader(status) || IsLearnerRejection(status);
}

}  // namespace

std::unique_ptr<Connection> ConnectToBestBackend(const std::string& endpoint,
                                                 const ClientOptions& options) {
  const Duration timeout = options.service.dial_timeout;
  const TimePoint start = SystemClock().Now();
  const TimePoint deadline = start + timeout;
  std::vector<std::unique_ptr<Connection>> dialing;
  dialing.push_back(std::make_unique<Connection>(endpoint, options));
  if (!dialing.front()->error().ok()) return std::move(dialing.front());

  std::unique_ptr<Connection> fallback;
  bool has_spares = false;
  for (TimePoint now = start; now < deadline; now = SystemClock().Now()) {
    bool is_connecting = false;
    for (std::unique_ptr<Connection>& connection : dialing) {
      const Connection::State state = connection->Poll();
      is_connecting = is_connecting || state == Connection::State::kConnecting;
      if (state != Connection::State::kReady) continue;
      std::unique_ptr<Connection> ready = std::exchange(connection, nullptr);
      const TimePoint probe_deadline = std::min(deadline, now + options.service.request_timeout);
      if (!IsLearnerOrLeaderless(*ready, probe_deadline)) return ready;
      if (fallback == nullptr) fallback = std::move(ready);
    }
    std::erase(dialing, nullptr);
    if (has_spares && fallback != nullptr && !is_connecting) break;
    if (!has_spares && (fallback != nullptr || now - start >= std::min(kSpareDelay, timeout / 2))) {
      has_spares = true;
      for (int i = 0; i < kSpareConnections; ++i) {
        dialing.push_back(std::make_unique<Connection>(endpoint, options));
      }
    }
    dial::PollConnections(kBackendPollInterval);
  }
  if (fallback != nullptr) return fallback;
  dialing.front()->FinishDialing(timeout);
  return std::move(dialing.front());
}

}  // namespace kvorum::ctl
