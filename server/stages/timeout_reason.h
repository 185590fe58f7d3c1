#pragma once
// TimeoutReason chooses the error for a proposal that timed out: it may have been lost with the
// previous leader, or with a connection. This is a guess based on what this member observed since
// the request began, and the proposal may still be applied.
//
// Used only by the raft loop. Follows etcd server/etcdserver/server.go parseProposeCtxErr and
// util.go.

#include <functional>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "server/errors.h"
#include "server/member.h"

namespace kvorum::server {

class TimeoutReason {
 public:
  struct Deps {
    MemberId self;
    Duration election_timeout;
    std::function<MemberId()> leader;  // Returns 0 if there is no leader.
    // Returns voters and learners, because etcd counts both here.
    std::function<std::vector<MemberInfo>()> members;
    // See Peers::ActiveSince.
    std::function<std::optional<TimePoint>(MemberId)> active_since;
  };
  explicit TimeoutReason(Deps deps) : deps_(std::move(deps)) {}

  // Records that this member became the leader.
  void OnElected(TimePoint now) { elected_at_ = now; }
  // Returns kTimeout, kTimeoutDueToLeaderFail or kTimeoutDueToConnectionLost for a request that
  // started at `began`.
  Error Of(TimePoint began) const;

 private:
  bool BeganUnderPreviousLeader(TimePoint began) const;
  bool ConnectedSince(TimePoint began, MemberId id) const;
  bool ConnectedToQuorumSince(TimePoint began) const;

  const Deps deps_;
  std::optional<TimePoint> elected_at_;
};

}  // namespace kvorum::server
