#include "cmd/kvorumctl/status/probe.h"

#include "features/health/responses.h"
#include "proto/kvorum.pb.h"
#include "proto/rpc.pb.h"
#include "proto/usage.pb.h"

namespace kvorum::ctl {
namespace {

using health::Member;
using health::MemberState;
using health::Program;

constexpr char kStatusMethod[] = "/etcdserverpb.Maintenance/Status";
constexpr char kMemberListMethod[] = "/etcdserverpb.Cluster/MemberList";
constexpr char kDescribeMethod[] = "/kvorumpb.Diagnostics/Describe";
constexpr char kUsageMethod[] = "/kvorumpb.Usage/Measure";

Status TestLinearizableRead(MemberRoute& route, CallOptions call) {
  call.require_leader = true;
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(true);
  etcdserverpb::MemberListResponse response;
  Status status = route.Call(kMemberListMethod, request, &response, call);
  if (status.message() != "etcdserver: leader changed") return status;
  return route.Call(kMemberListMethod, request, &response, call);
}

}  // namespace

StatusOr<MemberState> ReadMemberState(MemberRoute& route, const CallOptions& call) {
  const etcdserverpb::StatusRequest request;
  etcdserverpb::StatusResponse response;
  CallOptions with_leader = call;
  with_leader.require_leader = true;
  const Status status = route.Call(kStatusMethod, request, &response, with_leader);
  if (status.ok()) return health::StateOf(response);
  if (IsNoLeader(status) && route.Call(kStatusMethod, request, &response, call).ok()) {
    return health::StateOf(response);
  }
  return status;
}

void CompleteMemberState(MemberRoute& route, const CallOptions& call, const DescribeFilter& filter,
                         MemberState* state) {
  kvorumpb::DescribeRequest request;
  request.set_with_settings(filter != nullptr);
  kvorumpb::DescribeResponse response;
  const Status status = route.Call(kDescribeMethod, request, &response, call);
  Connection* const direct = route.direct();
  if (status.ok()) {
    if (filter) filter(&response);
    AddDescription(response, state);
  } else if (absl::IsUnimplemented(status) && direct != nullptr) {
    state->program = Program::kEtcd;
  } else {
    state->describe_error = std::string(status.message());
  }
  const auto served = direct != nullptr ? direct->server_certificate() : std::nullopt;
  if (served && !status.ok()) {
    AddServedCertificate(served->subject, served->not_before, served->not_after, state);
  }
  if (!state->is_learner && state->leader != MemberId()) {
    state->read_error = std::string(TestLinearizableRead(route, call).message());
  }
}

void AddLargestKey(MemberRoute& route, const CallOptions& call, MemberState* state) {
  kvorumpb::UsageRequest request;
  request.set_limit(1);
  request.set_top_keys(1);
  request.set_serializable(true);
  kvorumpb::UsageResponse response;
  if (!route.Call(kUsageMethod, request, &response, call).ok()) return;
  if (response.largest_keys().empty()) return;
  const kvorumpb::KeyUsage& largest = response.largest_keys(0);
  state->largest_key = {.key = largest.key(),
                        .history_bytes = largest.history_bytes(),
                        .revisions = largest.revisions()};
}

StatusOr<std::vector<Member>> ReadMemberList(MemberRoute& route, const CallOptions& call) {
  etcdserverpb::MemberListResponse response;
  RETURN_IF_ERROR(
      route.Call(kMemberListMethod, etcdserverpb::MemberListRequest(), &response, call));
  std::vector<Member> members;
  for (const etcdserverpb::Member& member : response.members()) {
    members.push_back(health::MemberOf(member));
  }
  return members;
}

}  // namespace kvorum::ctl
