#include "ctl/status/probe.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <utility>

#include "proto/kvorum.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {
namespace {

constexpr char kStatusMethod[] = "/etcdserverpb.Maintenance/Status";
constexpr char kMemberListMethod[] = "/etcdserverpb.Cluster/MemberList";
constexpr char kDescribeMethod[] = "/kvorumpb.Diagnostics/Describe";
// The range of X.509 times, the years 0 to 9999. Clamping to it rules out overflows.
constexpr int64_t kFirstCertificateTime = -62167219200;
constexpr int64_t kLastCertificateTime = 253402300799;

int64_t CertificateTime(int64_t seconds) {
  return std::clamp(seconds, kFirstCertificateTime, kLastCertificateTime);
}

MemberState StateOf(const etcdserverpb::StatusResponse& response) {
  MemberState state = {.cluster = ClusterId(response.header().cluster_id()),
                       .id = MemberId(response.header().member_id()),
                       .etcd_version = response.version(),
                       .is_learner = response.islearner(),
                       .leader = MemberId(response.leader()),
                       .term = Term(response.raftterm()),
                       .committed = Index(response.raftindex()),
                       .applied = Index(response.raftappliedindex()),
                       .db_size_bytes = std::max<int64_t>(response.dbsize(), 0),
                       .db_in_use_bytes = std::max<int64_t>(response.dbsizeinuse(), 0),
                       .quota_bytes = response.dbsizequota()};
  if (response.downgradeinfo().enabled()) {
    state.downgrade_target = response.downgradeinfo().targetversion();
  }
  for (const std::string& error : response.errors()) AddStatusError(error, &state);
  return state;
}

void AddDescription(const kvorumpb::DescribeResponse& response, MemberState* state) {
  state->program = Program::kKvorum;
  state->kvorum_version = response.version();
  state->auto_join = response.auto_join();
  state->auto_maintenance = response.auto_maintenance();
  state->auto_compaction = response.auto_compaction();
  if (response.has_backup()) {
    const kvorumpb::Backup& backup = response.backup();
    state->backup = {.uploading = backup.uploading(),
                     .timeline = backup.timeline(),
                     .revision = Revision(backup.revision()),
                     .age_milliseconds = std::max<int64_t>(backup.age_milliseconds(), 0),
                     .error = backup.error()};
  }
  for (const kvorumpb::Disk& disk : response.disks()) {
    state->disk_free_bytes[disk.part()] = disk.free_bytes();
  }
  for (const kvorumpb::Certificate& certificate : response.certificates()) {
    state->certificates.push_back({.flag = certificate.flag(),
                                   .subject = certificate.subject(),
                                   .not_before = CertificateTime(certificate.not_before()),
                                   .not_after = CertificateTime(certificate.not_after()),
                                   .is_ca = certificate.is_ca()});
  }
}

// Tells etcd from the releases of kvorum that predate Describe, which identify themselves only over
// HTTP. They link the descriptor of OpenTelemetry's trace service, so they reject an RPC of that
// service as an unknown method, whereas etcd rejects it as an unknown service.
void IdentifyWithoutDescribe(Connection& connection, const CallOptions& call, MemberState* state) {
  kvorumpb::DescribeResponse unused;
  const Status status =
      connection.Call("/opentelemetry.proto.collector.trace.v1.TraceService/Identify",
                      kvorumpb::DescribeRequest(), &unused, call);
  if (!absl::IsUnimplemented(status)) {
    state->describe_error = std::string(status.message());
    return;
  }
  const bool knows_service = std::string(status.message()).starts_with("unknown method");
  state->program = knows_service ? Program::kKvorum : Program::kEtcd;
}

Status TestLinearizableRead(Connection& connection, CallOptions call) {
  call.require_leader = true;
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(true);
  etcdserverpb::MemberListResponse response;
  Status status = connection.Call(kMemberListMethod, request, &response, call);
  if (status.message() != "etcdserver: leader changed") return status;
  return connection.Call(kMemberListMethod, request, &response, call);
}

}  // namespace

StatusOr<MemberState> ReadMemberState(Connection& connection, const CallOptions& call) {
  const etcdserverpb::StatusRequest request;
  etcdserverpb::StatusResponse response;
  CallOptions with_leader = call;
  with_leader.require_leader = true;
  const Status status = connection.Call(kStatusMethod, request, &response, with_leader);
  if (status.ok()) return StateOf(response);
  if (IsNoLeader(status) && connection.Call(kStatusMethod, request, &response, call).ok()) {
    return StateOf(response);
  }
  return status;
}

void CompleteMemberState(Connection& connection, const CallOptions& call, MemberState* state) {
  kvorumpb::DescribeResponse response;
  const Status status =
      connection.Call(kDescribeMethod, kvorumpb::DescribeRequest(), &response, call);
  if (status.ok()) {
    AddDescription(response, state);
  } else if (absl::IsUnimplemented(status)) {
    IdentifyWithoutDescribe(connection, call, state);
  } else {
    state->describe_error = std::string(status.message());
  }
  if (const auto& served = connection.server_certificate(); served && !status.ok()) {
    state->certificates.push_back({.flag = "cert-file",
                                   .subject = served->subject,
                                   .not_before = served->not_before,
                                   .not_after = served->not_after});
  }
  if (!state->is_learner && state->leader != MemberId()) {
    state->read_error = std::string(TestLinearizableRead(connection, call).message());
  }
}

StatusOr<std::vector<Member>> ReadMemberList(Connection& connection, const CallOptions& call) {
  etcdserverpb::MemberListResponse response;
  RETURN_IF_ERROR(
      connection.Call(kMemberListMethod, etcdserverpb::MemberListRequest(), &response, call));
  std::vector<Member> members;
  for (const etcdserverpb::Member& member : response.members()) {
    members.push_back({.id = MemberId(member.id()),
                       .name = member.name(),
                       .peer_urls = {member.peerurls().begin(), member.peerurls().end()},
                       .client_urls = {member.clienturls().begin(), member.clienturls().end()},
                       .is_learner = member.islearner()});
  }
  return members;
}

// An alarm is in Protobuf's text format, "memberID:7 alarm:NOSPACE", with varying white space.
// Maintenance.Alarm would return it as a message, but needs a quorum and writes to the Raft log.
void AddStatusError(const std::string& error, MemberState* state) {
  if (IsNoLeader(absl::UnavailableError(error))) return;
  Alarm alarm;
  for (absl::string_view field : absl::StrSplit(error, ' ', absl::SkipEmpty())) {
    uint64_t id = 0;
    if (absl::ConsumePrefix(&field, "memberID:") && absl::SimpleAtoi(field, &id)) {
      alarm.member = MemberId(id);
    } else if (absl::ConsumePrefix(&field, "alarm:")) {
      alarm.type = std::string(field);
    } else {
      return state->errors.push_back(error);
    }
  }
  if (!alarm.type.empty()) state->alarms.push_back(std::move(alarm));
}

}  // namespace kvorum::ctl
