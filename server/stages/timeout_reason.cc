#include "server/stages/timeout_reason.h"

#include <algorithm>

namespace kvorum::server {

// Followers need at most two election timeouts to detect a failed leader and elect another.
bool TimeoutReason::BeganUnderPreviousLeader(TimePoint began) const {
  return elected_at_ && began < *elected_at_ && began > *elected_at_ - 2 * deps_.election_timeout;
}

bool TimeoutReason::ConnectedSince(TimePoint began, MemberId id) const {
  const std::optional<TimePoint> since = deps_.active_since(id);
  return since && *since < began;
}

bool TimeoutReason::ConnectedToQuorumSince(TimePoint began) const {
  const std::vector<MemberInfo> members = deps_.members();
  const auto connected =
      std::count_if(members.begin(), members.end(), [&](const MemberInfo& member) {
        return member.id == deps_.self || ConnectedSince(began, member.id);
      });
  return static_cast<size_t>(connected) > members.size() / 2;
}

Error TimeoutReason::Of(TimePoint began) const {
  if (BeganUnderPreviousLeader(began)) return Error::kTimeoutDueToLeaderFail;
  const MemberId leader = deps_.leader();
  if (leader == MemberId(0)) return Error::kTimeout;
  const bool connected =
      leader == deps_.self ? ConnectedToQuorumSince(began) : ConnectedSince(began, leader);
  return connected ? Error::kTimeout : Error::kTimeoutDueToConnectionLost;
}

}  // namespace kvorum::server
