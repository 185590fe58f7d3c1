#pragma once
// OwnFacts is what a member knows about its own faults, and the pure functions here decide from it
// what the member can still do. RaftLoop::facts returns them without taking a lock.
// health/peer_facts.h is the counterpart for the other members.

#include <string>
#include <vector>

#include "base/types.h"
#include "server/conditions.h"
#include "server/errors.h"

namespace kvorum::server {

// The fields are bits, so that the struct fits in a lock-free atomic.
struct OwnFacts {
  bool knows_leader : 1 = false;  // Or a transfer is electing the leader's successor.
  bool fenced : 1 = false;        // A directory is lost; see stages/raft_fence.h.
  bool removed : 1 = false;       // A peer has reported that this member was removed.
  bool rejected : 1 = false;      // These two are the reasons for health/quarantine.h.
  bool outvoted : 1 = false;

  bool wal_stalled : 1 = false;      // Raft waits for a write to the WAL's stalled disk.
  bool backend_stalled : 1 = false;  // Another disk has stalled, and the WAL's disk works.
  bool data_stalled : 1 = false;     // The backend's disk has stalled, with or without the WAL.
  bool disk_full : 1 = false;        // The WAL or the backend waits for disk space.
  bool space_low : 1 = false;        // Only the reserve of space/disk_space_guard.h is left.

  // These come from stages/apply_stall.h.
  bool blocked : 1 = false;       // The member lastingly fails to apply committed entries.
  bool others_serve : 1 = false;  // It is blocked or refuses writes, and a quorum is known to work.
  bool ahead : 1 = false;         // It has applied entries that its leader has not committed.
};

// The conditions that fail /readyz and /health, which also fail with a linearizable read. A failed
// probe takes the member out of service, so these are only the faults that another member's clients
// do not share.
inline constexpr ConditionType kUnreadyConditions[] = {ConditionType::kDirectoryLost,
                                                       ConditionType::kDiskStalled};

// Returns the error of a quarantined member, or kOk. It applies even if no other member serves,
// because the alternative is a wrong result.
Error QuarantineRefusal(const OwnFacts& facts);
// Returns the error for a request that would wait until this member has applied more entries, such
// as a linearizable read or a membership change, or kOk if it may wait.
Error WaitRefusal(const OwnFacts& facts);
// Returns the error for a write, or kOk if it may be proposed. See ProposalWaiter::is_cleanup.
Error WriteRefusal(const OwnFacts& facts, bool is_cleanup);
// See the methods of Server with the same names.
bool RefusesDiskReads(const OwnFacts& facts);
Error SheddingReason(const OwnFacts& facts);
// A fenced member soon stops receiving entries, so watches that require a leader must end.
inline bool HasLeader(const OwnFacts& facts) { return facts.knows_leader && !facts.fenced; }
// Returns false if the member must decline a leadership transfer, because it cannot apply entries.
// A member with a stalled WAL does not campaign at all (stages/disk_health.h), and neither
// does an outvoted one (stages/raft_fence.h).
inline bool AcceptsLeadership(const OwnFacts& facts) {
  return !facts.disk_full && !facts.backend_stalled;
}

// The evidence for a member's report to its peers that requests do not need.
struct OwnHealth {
  MemberId self;
  std::vector<Condition> conditions;
  bool corrupt = false;  // A CORRUPT alarm names this member.
  bool ready = false;
};
// Returns the reason why the member would serve its cluster badly as the leader, or "".
std::string ReportedFault(const OwnFacts& facts, const OwnHealth& health);

}  // namespace kvorum::server
