// EtcdServer's report to its peers, and its choice of a successor among them.

#include <algorithm>
#include <functional>
#include <memory>

#include "base/threads/notification.h"
#include "server/calls/quorum_probe.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum::server {

std::string EtcdServer::OwnFault() const {
  if (raft_.withholds_acks()) return kWithholdsAcksFault;
  const OwnHealth health{.self = identity_.member,
                         .conditions = conditions_.Active(),
                         .corrupt = state_->alarms().Has(identity_.member, etcdserverpb::CORRUPT),
                         .ready = ready()};
  const std::string fault = ReportedFault(raft_.facts(), health);
  const bool starved = conditions_.Has(ConditionType::kMemberSlow, "cpu");
  return fault.empty() && starved ? peer::kStarvedFault : fault;
}

peer::Report EtcdServer::OwnReport() {
  peer::Report report{.id = identity_.member,
                      .fault = OwnFault(),
                      .applied = apply_.applied(),
                      .connected_voters = 1};
  for (const auto& [id, voter] : VotersAmong(peer_view_.Current())) {
    if (voter.connected()) ++report.connected_voters;
  }
  report.nearly_full = space_.NearlyFull();
  health_.slowness().AddToReport(deps_.clock->Now(), &report);
  extensions_.AddToReport(&report);
  return report;
}

// A voter that has just frozen still appears connected and active, so only a new request reveals
// it.
std::optional<MemberId> EtcdServer::FindSuccessor() {
  struct Result {
    MemberId successor;
    Notification done;
  };
  const auto result = std::make_shared<Result>();
  const Duration timeout = std::chrono::milliseconds(config_.election_timeout_ms);
  peer_view_.Refresh(peer::Topic::kReport, timeout, [this, result](const PeerMap&) {
    raft_.Run([this, result](const raft::RawNode& node) {
      result->successor = peer_view_.Successor(node);
      result->done.Notify();
    });
  });
  if (!result->done.WaitFor(config_.request_timeout())) return std::nullopt;
  // A voter that has just exited still counts as active, and a transfer to it would only time out.
  const PeerMap peers = peer_view_.Current();
  const auto found = peers.find(result->successor);
  if (found == peers.end() || !found->second.connected()) return std::nullopt;
  return result->successor;
}

}  // namespace kvorum::server
