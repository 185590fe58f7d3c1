#pragma once
// PeerFacts is what a member knows about another (peer_view.h). The pure functions here decide from
// it who may lead and who may be promoted. `timeout` is the election timeout.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/peer/handler.h"
#include "server/peer/link_state.h"
#include "server/peer/report.h"

namespace kvorum::server {

struct PeerFacts {
  std::string name;
  bool is_learner = false;
  peer::LinkState link;

  // The latest report in this term and connection, or nullopt if the peer's state is unknown. A
  // failed request discards it, unless it holds an operator's choice of this leader.
  std::optional<peer::Report> report;
  Duration report_age{0};
  bool lacks_reports = false;    // True for etcd, which gets a default report.
  bool has_been_polled = false;  // True once a request has ended in this term and connection.
  bool timed_out = false;        // True if the last request did.
  uint32_t priority = peer::Report().priority;  // From the last report, however old.
  // A lag is the time since the commit of the first entry that the peer lacks, or has not applied.
  Duration apply_lag{0};

  // Only a leader knows these; see PeerView::WithProgress.
  bool responded = false;  // To Raft, within one or two election timeouts.
  Index match;
  Duration log_lag{0};
  bool corrupt = false;  // It has a CORRUPT alarm, which is replicated and so needs no report.
  // ConditionType::kPeerUnreachable is raised for it, and it is still not connected.
  bool link_down = false;

  // These must be fresh for every use, so only the result of PeerView::Refresh has them.
  std::optional<std::string> version;
  peer::Response<peer::SpaceReport> space{.error = Error::kNoLeader};

  bool connected() const { return link.active_since.has_value(); }
  bool responds() const { return connected() && responded; }
  bool KeepsUp(Duration timeout) const {
    return responds() && match > Index(0) && log_lag < timeout;
  }
  // Returns null unless the report is recent enough for a caller that keeps polling the peer.
  const peer::Report* FreshReport(Duration timeout) const;
};
using PeerMap = std::map<MemberId, PeerFacts>;

PeerMap VotersAmong(PeerMap peers);

// Returns true if the peer reports that it serves clients, and has applied more than `applied`.
// A connected peer that has no reports counts too, because etcd exits if it cannot write.
bool ServesBeyond(const PeerFacts& peer, Index applied, Duration timeout);

// The reasons to withhold a role from a peer, from the least to the most serious.
enum class Unfit {
  kNo,
  kUnknown,
  kFewerLinks,
  kStarved,
  kNearlyFull,
  kLagging,
  kFaulty,
  kSilent,
  kLinkDown
};
// Returns the rest of a sentence about the peer, or an empty string for kNo.
std::string Explain(Unfit reason, const PeerFacts& peer);

// Whether a new leader must reach as many voters as this one, or only a quorum.
enum class Reach { kSameVoters, kQuorum };
Unfit UnfitToLead(const PeerFacts& voter, const PeerMap& voters, Duration timeout,
                  Reach reach = Reach::kSameVoters);
// An operator's promotion is refused only for kLinkDown, and an automatic one for any reason.
Unfit UnfitToVote(const PeerFacts& learner, Duration timeout);

// Returns the voters that are best suited to follow this leader, and equally so. In order of
// importance, they respond, have no CORRUPT alarm, are the least unfit, have the highest `rank`,
// and have a fast disk.
std::vector<MemberId> BestSuccessors(const PeerMap& voters, Duration timeout,
                                     const std::function<int64_t(const PeerFacts&)>& rank,
                                     std::span<const MemberId> except = {});

}  // namespace kvorum::server
