// EtcdServer's report to its peers, and its choice of a successor among them.

#include <algorithm>
#include <functional>
#include <memory>

#include "base/threads/notification.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum::server {
namespace {

// A disk is nearly full if it has less free space than this many WAL segments.
constexpr uint64_t kNearlyFullSegments = 2;

// Returns true if a leader with the condition would serve its cluster badly.
bool IsOwnFault(const Condition& condition, MemberId self) {
  using Type = ConditionType;
  if (condition.type == Type::kStateDiverged || condition.type == Type::kDuplicateMember) {
    return std::ranges::find(condition.members, self) != condition.members.end();
  }
  return condition.type == Type::kDirectoryLost || condition.type == Type::kDiskStalled ||
         condition.type == Type::kDiskFailing;
}

}  // namespace

std::string EtcdServer::OwnFault() const {
  for (const Condition& condition : conditions_.Active()) {
    if (IsOwnFault(condition, identity_.member)) return ConditionName(condition.type);
  }
  for (const auto& alarm : state_->alarms().Get(etcdserverpb::CORRUPT)) {
    if (MemberId(alarm.memberid()) == identity_.member) return "corrupt";
  }
  if (!SpaceShortage().empty()) return "disk_full";
  if (!ready() || raft_.fenced()) return "not_ready";
  return conditions_.Has(ConditionType::kMemberSlow, "cpu") ? peer::kStarvedFault : "";
}

peer::Report EtcdServer::OwnReport() {
  peer::Report report{.id = identity_.member,
                      .fault = OwnFault(),
                      .applied = apply_.applied(),
                      .connected_voters = 1};
  for (const auto& [id, voter] : VotersAmong(peer_view_.Current())) {
    if (voter.connected()) ++report.connected_voters;
  }
  for (const auto& [part, bytes] : space_guard_.usage().free_bytes()) {
    const uint64_t segment = config_.log_bounds.segment_bytes;
    report.nearly_full |= part == "wal" ? !space_guard_.NextSegmentFits(bytes)
                                        : bytes < kNearlyFullSegments * segment;
  }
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
  return result->successor == raft::kNone ? std::nullopt : std::optional(result->successor);
}

}  // namespace kvorum::server
