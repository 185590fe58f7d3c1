#include "server/health/peer_facts.h"

#include <algorithm>
#include <tuple>

namespace kvorum::server {
namespace {

constexpr Duration kFreshReportAge = std::chrono::seconds(4);
// A transfer blocks writes for several syncs of its target.
constexpr Duration kSlowTransferSync = std::chrono::milliseconds(50);

bool ReportsStarvation(const peer::Report& report) {
  return report.fault == peer::kStarvedFault || report.fault == peer::kRecentlyStarvedFault;
}

// A starved member is slow, but still works.
bool ReportsFailure(const peer::Report& report) {
  return !report.fault.empty() && !ReportsStarvation(report);
}

// A result of kNo implies that there is a report.
Unfit UnfitForAnyRole(const PeerFacts& peer, Duration timeout) {
  if (!peer.responds() || peer.timed_out) return Unfit::kSilent;
  const peer::Report* const report = peer.FreshReport(timeout);
  if (peer.corrupt || (report && ReportsFailure(*report))) return Unfit::kFaulty;
  if (!peer.KeepsUp(timeout) || (report && peer.apply_lag >= 2 * timeout)) return Unfit::kLagging;
  return report ? Unfit::kNo : Unfit::kUnknown;
}

}  // namespace

const peer::Report* PeerFacts::FreshReport(Duration timeout) const {
  return report && (lacks_reports || report_age <= kFreshReportAge + timeout) ? &*report : nullptr;
}

PeerMap VotersAmong(PeerMap peers) {
  std::erase_if(peers, [](const auto& entry) { return entry.second.is_learner; });
  return peers;
}

bool ServesBeyond(const PeerFacts& peer, Index applied, Duration timeout) {
  const peer::Report* const report = peer.FreshReport(timeout);
  return report && (peer.lacks_reports || (!ReportsFailure(*report) && report->applied > applied));
}

std::string Explain(Unfit reason, const PeerFacts& peer) {
  switch (reason) {
    case Unfit::kNo:
      break;
    case Unfit::kUnknown:
      return "has not responded to the leader's request for /kvorum/priority";
    case Unfit::kFewerLinks:
      return "is connected to fewer voters than the leader";
    case Unfit::kNearlyFull:
      return "has a nearly full disk";
    case Unfit::kLagging:
      return "has not caught up";
    case Unfit::kStarved:
      if (peer.report->fault == peer::kRecentlyStarvedFault) {
        return "reports the fault recently_starved, which lasts for ten minutes or more";
      }
      [[fallthrough]];
    case Unfit::kFaulty:
      return peer.corrupt ? "has a CORRUPT alarm" : "reports the fault " + peer.report->fault;
    case Unfit::kLinkDown:
      if (peer.responded) return "cannot be reached at its peer URLs";
      [[fallthrough]];
    case Unfit::kSilent:
      return "does not respond to the leader";
  }
  return "";
}

Unfit UnfitToLead(const PeerFacts& voter, const PeerMap& voters, Duration timeout, Reach reach) {
  if (const Unfit unfit = UnfitForAnyRole(voter, timeout); unfit != Unfit::kNo) return unfit;
  // A leader that is content with a quorum is a last resort, so a past starvation does not count.
  if (voter.report->fault == peer::kStarvedFault ||
      (reach == Reach::kSameVoters && ReportsStarvation(*voter.report))) {
    return Unfit::kStarved;
  }
  // The voters that only this leader reaches would lose their leader.
  uint64_t reached = 1;
  for (const auto& [id, other] : voters) {
    if (reach == Reach::kSameVoters && other.responds()) ++reached;
  }
  const uint64_t quorum = (voters.size() + 1) / 2 + 1;
  const bool has_links = voter.report->connected_voters >= std::max(quorum, reached);
  return has_links ? Unfit::kNo : Unfit::kFewerLinks;
}

Unfit UnfitToVote(const PeerFacts& learner, Duration timeout) {
  if (learner.link_down) return Unfit::kLinkDown;
  const Unfit unfit = UnfitForAnyRole(learner, timeout);
  return unfit == Unfit::kNo && learner.report->nearly_full ? Unfit::kNearlyFull : unfit;
}

std::vector<MemberId> BestSuccessors(const PeerMap& voters, Duration timeout,
                                     const std::function<int64_t(const PeerFacts&)>& rank,
                                     std::span<const MemberId> except) {
  std::tuple<bool, bool, Unfit, int64_t, bool> best;
  std::vector<MemberId> found;
  for (const auto& [id, voter] : voters) {
    if (!voter.responded || std::ranges::find(except, id) != except.end()) continue;
    // A proxy may hide the report of a healthy voter, and a failing leader cannot wait for a fresh
    // one. A missing report is therefore left to the rank, as is a past starvation.
    Unfit unfit = UnfitToLead(voter, voters, timeout);
    if (unfit == Unfit::kStarved) unfit = UnfitToLead(voter, voters, timeout, Reach::kQuorum);
    const bool has_slow_disk = voter.report && voter.report->disk_delay >= kSlowTransferSync;
    const std::tuple order(!voter.connected(), voter.corrupt, std::max(unfit, Unfit::kUnknown),
                           -rank(voter), has_slow_disk);
    if (found.empty() || order < best) {
      best = order;
      found.clear();
    }
    if (order == best) found.push_back(id);
  }
  return found;
}

}  // namespace kvorum::server
