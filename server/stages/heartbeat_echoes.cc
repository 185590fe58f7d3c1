#include "server/stages/heartbeat_echoes.h"

namespace kvorum::server {

void HeartbeatEchoes::BeforeTick(raft::RawNode& node, TimePoint now) {
  while (!sent_.empty() && sent_.front().at < now - election_timeout_) sent_.pop_front();
  if (const uint64_t number = node.NumberHeartbeats(); number != 0) {
    sent_.push_back({.term = node.term(), .number = number, .at = now});
  }
}

void HeartbeatEchoes::Collect(const raft::RawNode& node, TimePoint now) {
  for (; !sent_.empty(); sent_.pop_front()) {
    const Sent& sent = sent_.front();
    if (sent.term != node.term()) continue;  // Each term has its own numbers.
    if (sent.number > node.confirmed_heartbeats()) return;
    confirmed_at_.store(sent.at);
    round_trip_.Add(sent.at, now);
  }
}

}  // namespace kvorum::server
