#pragma once
// Builds a ClusterView from the members' responses. The responses are untrusted: their numbers are
// clamped to ranges in which the diagnosis cannot overflow. The functions are pure.

#include <cstdint>
#include <string>

#include "features/health/cluster_view.h"
#include "proto/kvorum.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::health {

// Converts an entry of the member list. The result has no state and no failures.
Member MemberOf(const etcdserverpb::Member& member);

// Returns the fields of MemberState that Maintenance.Status has.
MemberState StateOf(const etcdserverpb::StatusResponse& response);
// Adds the fields that Diagnostics.Describe has.
void AddDescription(const kvorumpb::DescribeResponse& response, MemberState* state);
// Adds the certificate of the TLS handshake, for a member that did not describe itself.
void AddServedCertificate(const std::string& subject, int64_t not_before, int64_t not_after,
                          MemberState* state);

// Returns the failure of an endpoint that reported `state`, but should have led to another member
// of `cluster`.
Failure Misdirected(const std::string& endpoint, const MemberState& state, ClusterId cluster);

// Sets the view's alarms and sorts its members. Call it after adding the members' states.
void CompleteView(ClusterView* view);

}  // namespace kvorum::health
