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
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "features/leadership/priority_port.h"

namespace kvorum::leadership {

class TransferPolicy {
 public:
  // These are in election timeouts. The first is the required healthy time by number of setbacks.
  static constexpr int kHealthyTimeouts[] = {2, 2, 30, 120, 480};
  // A member's setbacks are forgotten after this time without trouble.
  static constexpr int kCalmTimeouts = 600;
  // The minimum healthy time of a claim, which must do without the setbacks before a restart.
  static constexpr int kClaimTimeouts = 10;
  // Observe and Decide should be called this often.
  static constexpr int kSamplesPerTimeout = 5;

  // The state of another voter, as far as this member knows it.
  struct Voter {
    bool connected = false;
    // The latest report. A failed request discards it, unless it holds an operator's choice.
    std::optional<Report> report;
    bool lacks_reports = false;    // True for etcd and earlier releases.
    bool has_been_polled = false;  // True once a request has ended in this term.
    // The priority in the last report, however old.
    uint32_t priority = kDefaultPriority;
    // Only Decide reads these, which come from Raft.
    bool responded = false;
    Index match;
  };
  using Voters = std::map<MemberId, Voter>;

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
  Decision Decide(TimePoint now, Term term, Index commit, const Voters& voters);
  // Called on a follower whose leader knows no priorities. `is_healthy` says that it has no fault
  // and has caught up. Returns true if it must request the leadership for itself.
  bool Claims(TimePoint now, bool is_healthy, const Voters& voters);
  // Returns how suitable the voter is to follow this leader when it stops.
  int64_t RankSuccessor(MemberId id, const Voters& voters) const;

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
  Index CommitAt(TimePoint time) const;
  bool AwaitsReportOf(TimePoint now, const Voter& voter) const;
  // These return an empty string if there is no obstacle.
  std::string IllnessOf(TimePoint now, const Voter& voter, const Voters& voters) const;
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
  // Samples of the commit index from the last two election timeouts.
  std::deque<std::pair<TimePoint, Index>> commits_;
  std::map<MemberId, TimePoint> healthy_since_;
};

}  // namespace kvorum::leadership
