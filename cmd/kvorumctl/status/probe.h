#pragma once
// The RPCs that `status` sends to one member.

#include <functional>
#include <vector>

#include "base/status.h"
#include "cmd/kvorumctl/client/member_route.h"
#include "features/health/cluster_view.h"

namespace kvorumpb {
class DescribeResponse;
}

namespace kvorum::ctl {

// Receives a member's description, with its settings, and may edit it before it is used.
using DescribeFilter = std::function<void(kvorumpb::DescribeResponse*)>;

// Returns the fields of MemberState that Maintenance.Status has. IsNoLeader holds for the error if
// the member has no leader and does not report its status, as when it cannot verify the token.
StatusOr<health::MemberState> ReadMemberState(MemberRoute& route, const CallOptions& call);

// Adds the remaining fields to `state`, and tests a linearizable read. Errors become part of it.
void CompleteMemberState(MemberRoute& route, const CallOptions& call, const DescribeFilter& filter,
                         health::MemberState* state);

// Scans the member's key index, and sets `state->largest_key`. It stays unset if the scan fails, as
// for a user who may not read all keys. The relay does not offer this RPC.
void AddLargestKey(MemberRoute& route, const CallOptions& call, health::MemberState* state);

// Returns the member list as this member knows it, which needs no quorum. Learners reject the RPC.
StatusOr<std::vector<health::Member>> ReadMemberList(MemberRoute& route, const CallOptions& call);

}  // namespace kvorum::ctl
