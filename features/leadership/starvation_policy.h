#pragma once
// StarvationPolicy decides when a leader that lacks CPU time *yields*: it transfers the leadership
// to a voter that is clearly better (docs/slow-cluster.md).
//
// Each change of leader extends all leases, so a pause follows each yield. It binds all later
// leaders, because every member repeats the latest yield that it knows in its report.
//
// Not thread-safe.

#include <cstdint>
#include <string>

#include "base/backoff.h"
#include "server/health/peer_facts.h"

namespace kvorum::leadership {

class StarvationPolicy {
 public:
  // The pause doubles with each yield that occurs within kPausesToForget times the previous pause.
  static constexpr Duration kFirstPause = std::chrono::minutes(10);
  static constexpr uint64_t kMaxCountedYields = 5;
  static constexpr int kPausesToForget = 4;
  // The starvation follows the leadership if the next leader has it within this time.
  static constexpr Duration kFollowTime = std::chrono::minutes(2);

  struct Decision {
    MemberId target;       // The member that should receive the leadership now, or 0.
    std::string obstacle;  // Without a target: a clause that says why.
  };

  StarvationPolicy(MemberId self, Duration election_timeout)
      : self_(self), timeout_(election_timeout) {}

  // Learns of other members' yields.
  void Observe(TimePoint now, const server::PeerMap& voters);
  // Called on a starved leader while no transfer is in progress. The caller must start the transfer
  // that it returns.
  Decision Decide(TimePoint now, Term term, const server::peer::Report& own,
                  const server::PeerMap& voters);
  // Adds the latest yield, and the fault that keeps a priority from reversing it.
  void AddToReport(TimePoint now, server::peer::Report* report) const;

 private:
  Duration Pause() const { return yields_ == 0 ? Duration(0) : kFirstPause * (1 << (yields_ - 1)); }
  bool IsPaused(TimePoint now) const { return now < paused_at_ + Pause(); }
  MemberId BestVoter(const server::peer::Report& own, const server::PeerMap& voters) const;

  const MemberId self_;
  const Duration timeout_;

  MemberId yielded_;
  uint64_t yields_ = 0;
  TimePoint paused_at_ = TimePoint::min();
  bool follows_leadership_ = false;

  // A failed transfer extends no lease, so it is repeated within its term.
  Term attempted_in_;
  TimePoint retry_at_;
  Backoff retries_;
};

}  // namespace kvorum::leadership
