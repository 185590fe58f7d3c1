#pragma once
// EarlyElection replaces a lost leader without the random part of Raft's election timeout.
//
// The leader is lost one election timeout after its last message. If its process has exited, it is
// lost as soon as a heartbeat is overdue. The other voters then take turns in the order of their
// IDs, and repeat their pre-votes, because a voter ignores them until it has noticed the loss too.
// A member that receives the pre-vote of a shorter log does not wait for its turn. A member that
// grants a pre-vote pauses, so that two candidates do not split the vote.
//
// This class only starts pre-votes and drops their responses, so Raft's safety does not depend on
// it, and members that still have a leader keep it. It stops when the term changes, or soon after
// the election timeout. Raft's randomized timer keeps running, and resolves all remaining cases.
// Without pre-vote it does nothing, because a mistaken campaign would depose a healthy leader.
//
// Used only by the raft loop.

#include <functional>
#include <set>

#include "base/clock.h"
#include "base/types.h"
#include "raft/raft.h"

namespace kvorum::server {

class EarlyElection {
 public:
  struct Options {
    bool pre_vote = false;
    Duration heartbeat_interval;
    Duration election_timeout;
  };
  // When this member campaigns.
  enum class Turn {
    kInOrder,
    kLast,  // It would have to transfer the leadership, so the other voters go first.
    kNever,
  };

  explicit EarlyElection(const Options& options) : options_(options) {}

  // Records that `node` has just accepted a message from its leader.
  void OnLeaderMessage(const raft::RawNode& node, TimePoint now);
  // Makes `node` forget its leader if that is `id`, whose peer URLs refuse connections.
  void OnProcessEnded(raft::RawNode& node, MemberId id, TimePoint now);
  // Records a pre-vote request before `node` handles it.
  void OnPreVote(const raft::RawNode& node, const raft::Message& request, TimePoint now);
  // Returns true while granted pre-votes must be dropped, in favor of a better candidate.
  bool Yields(TimePoint now) const { return now < loss_.yields_until; }

  // Campaigns if it is this member's turn. Calls `turn` only while the leader is missing.
  void Step(raft::RawNode& node, TimePoint now, const std::function<Turn()>& turn);
  // Returns the time of the next campaign as of the last Step, or TimePoint::max().
  TimePoint due() const { return due_; }

 private:
  // The state for the case that the leader's latest message remains its last one.
  struct Loss {
    MemberId leader;
    Term term;
    TimePoint begin;  // The first voter's turn.
    TimePoint end;
    TimePoint earliest_after_exit;
    TimePoint paused_until = TimePoint::min();
    TimePoint yields_until = TimePoint::min();
    bool has_longer_log = false;  // True if a candidate's log is shorter than this member's.
    std::set<MemberId> granted = {};
  };

  bool LeaderIsMissing(const raft::RawNode& node, TimePoint now) const;

  const Options options_;
  Loss loss_ = {};
  TimePoint due_ = TimePoint::max();
};

}  // namespace kvorum::server
