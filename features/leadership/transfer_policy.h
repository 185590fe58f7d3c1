#pragma once
// TransferPolicy decides when --leader-priority moves the leadership. It only ever moves it to a
// higher priority, so members with consistent reports cannot pass it back and forth.
//
// A member must have been healthy for a while before it receives the leadership. That time grows
// with each *setback* of the member: a failed transfer to it, or a loss of its leadership to a
// lower priority. Every member counts them, because any of them may lead next.
//
// Not thread-safe.

#include <cstdint>
#include <map>
#include <string>

#include "features/leadership/options.h"
#include "server/health/peer_facts.h"

namespace kvorum::leadership {

class TransferPolicy {
 public:
  // These are in election timeouts. The first is the required healthy time by number of setbacks.
  static constexpr int kHealthyTimeouts[] = {2, 2, 30, 120, 480};
  // A member's setbacks are forgotten after this time without trouble.
  static constexpr int kCalmTimeouts = 600;
  // The minimum healthy time of a claim, which must do without the setbacks before a restart.
  static constexpr int kClaimTimeouts = 10;

  using Voter = server::PeerFacts;
  using Voters = server::PeerMap;

  struct Decision {
    MemberId target;  // The member that should receive the leadership now, or 0.
    MemberId
        preferred;  // Without a target: the voter with the highest priority above the leader's.
    std::string obstacle;  // Why `preferred` must wait, as the rest of a sentence about it.
  };

  TransferPolicy(MemberId self, uint32_t priority, Duration election_timeout)
      : self_(self), priority_(priority), timeout_(election_timeout) {}

  // Records the current leader, which may be 0.
  void Observe(TimePoint now, MemberId leader, const Voters& voters);
  // Called on the leader while no transfer is in progress. The caller must start the transfer that
  // it returns.
  Decision Decide(TimePoint now, Term term, const Voters& voters);
  // Called on a follower whose leader knows no priorities. `is_healthy` says that it has no fault
  // and has caught up. Returns true if it must request the leadership for itself.
  bool Claims(TimePoint now, bool is_healthy, const Voters& voters);
  // Returns how suitable the voter is to follow this leader when it stops, fails or is removed.
  static int64_t RankSuccessor(const Voter& voter);

 private:
  struct Setbacks {
    std::map<MemberId, int> by_successor;
    TimePoint last_trouble;
  };

  void AddSetback(TimePoint now, MemberId id, MemberId successor);
  void NoteTrouble(TimePoint now, MemberId id);
  uint32_t PriorityOf(MemberId id, const Voters& voters) const;
  int SetbacksOf(MemberId id, const Voters& voters) const;
  Duration RequiredHealthyTime(MemberId id, const Voters& voters) const;
  bool AwaitsReportOf(TimePoint now, const Voter& voter) const;
  // Returns an empty string if there is no obstacle.
  std::string ObstacleOf(TimePoint now, MemberId id, const Voters& voters);

  const MemberId self_;
  const uint32_t priority_;
  const Duration timeout_;

  MemberId last_leader_;
  std::map<MemberId, Setbacks> setbacks_;
  MemberId transferee_;  // The target of the last transfer or claim, until its outcome is known.
  TimePoint pause_until_;
  // These start over in each term.
  Term term_;
  TimePoint leading_since_;
  bool transfer_has_failed_ = false;
  std::map<MemberId, TimePoint> healthy_since_;
};

}  // namespace kvorum::leadership
