#pragma once
// The rules of `--strict-reconfig-check`, which reject membership changes that would put the quorum
// at risk. They are pure functions of the applied membership and of peer connectivity. An operator
// can force a rejected change by turning the check off.
//
// A member counts as "started" once it has published its name. Follows etcd
// server/etcdserver/api/membership/cluster.go IsReadyTo*, server/etcdserver/util.go,
// server/etcdserver/server.go may*Member.

#include <functional>
#include <vector>

#include "server/errors.h"
#include "server/member.h"

namespace kvorum::server {

struct ReconfigView {
  std::vector<MemberInfo> members;
  MemberId self;
  // Returns true if a peer has been continuously reachable for at least kHealthInterval.
  std::function<bool(MemberId)> connected;
  // Returns true if a peer is reachable now.
  std::function<bool(MemberId)> active;
};

// How long a member must have been reachable to count as healthy.
inline constexpr Duration kHealthInterval = std::chrono::seconds(5);

// The checks return kOk, kMemberNotEnoughStarted or kUnhealthy.
Error CheckAdd(const ReconfigView& view, bool as_learner);
Error CheckRemove(const ReconfigView& view, MemberId id);
// Checks the promotion of a learner that has already caught up.
Error CheckPromote(const ReconfigView& view);

}  // namespace kvorum::server
