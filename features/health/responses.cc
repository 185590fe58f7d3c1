#include "features/health/responses.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/strings.h"

namespace kvorum::health {
namespace {

// The range of X.509 times, the years 0 to 9999. Clamping to it rules out overflows.
constexpr int64_t kFirstCertificateTime = -62167219200;
constexpr int64_t kLastCertificateTime = 253402300799;

int64_t CertificateTime(int64_t seconds) {
  return std::clamp(seconds, kFirstCertificateTime, kLastCertificateTime);
}

// An alarm is in Protobuf's text format, "memberID:7 alarm:NOSPACE", with varying white space.
// Maintenance.Alarm would return it as a message, but needs a quorum and writes to the Raft log.
void AddStatusError(const std::string& error, MemberState* state) {
  if (error == "etcdserver: no leader") return;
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

DrillState DrillStateOf(const kvorumpb::RestoreDrill& drill) {
  return {.time = drill.time_unix_milliseconds() / 1000,
          .age_milliseconds = std::max<int64_t>(drill.age_milliseconds(), 0),
          .revision = Revision(drill.revision()),
          .error = drill.error()};
}

ReplacementState ReplacementStateOf(const kvorumpb::Replacement& replacement) {
  ReplacementState state = {.size = replacement.size(),
                            .replace_after_milliseconds = replacement.replace_after_milliseconds(),
                            .successor = MemberId(replacement.successor()),
                            .newcomers = replacement.newcomers(),
                            .obstacle = replacement.obstacle()};
  state.rejected_newcomers.assign(replacement.rejected_newcomers().begin(),
                                  replacement.rejected_newcomers().end());
  for (const uint64_t id : replacement.dead_voters()) state.dead_voters.emplace_back(id);
  return state;
}

}  // namespace

Member MemberOf(const etcdserverpb::Member& member) {
  return {.id = MemberId(member.id()),
          .name = member.name(),
          .peer_urls = {member.peerurls().begin(), member.peerurls().end()},
          .client_urls = {member.clienturls().begin(), member.clienturls().end()},
          .is_learner = member.islearner()};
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
                     .time_ahead_milliseconds = backup.time_ahead_milliseconds(),
                     .key_problem = backup.key_problem(),
                     .vanished_timeline = backup.vanished_timeline(),
                     .forked_timeline = backup.forked_timeline(),
                     .newer_timeline = backup.newer_timeline(),
                     .gap = backup.gap(),
                     .gap_is_recent = backup.gap_is_recent(),
                     .error = backup.error()};
    if (backup.has_last_drill()) state->backup->last_drill = DrillStateOf(backup.last_drill());
    if (backup.has_last_verified_drill()) {
      state->backup->last_verified_drill = DrillStateOf(backup.last_verified_drill());
    }
  }
  for (const kvorumpb::Disk& disk : response.disks()) {
    state->disk_free_bytes[disk.part()] = disk.free_bytes();
    if (disk.limits_inodes()) state->disk_free_inodes[disk.part()] = disk.free_inodes();
  }
  if (response.has_replacement()) state->replacement = ReplacementStateOf(response.replacement());
  state->replaced_copies = {response.replaced_copies().begin(), response.replaced_copies().end()};
  if (response.has_leader_priority()) {
    state->leader_priority = response.leader_priority().priority();
    state->priority_obstacle = response.leader_priority().obstacle();
  }
  state->audit_strict = response.audit_strict();
  for (const kvorumpb::Setting& setting : response.shared_settings()) {
    state->shared_settings[setting.name()] = setting.value();
  }
  state->may_read_all_keys = response.may_read_all_keys();
  if (response.uptime_milliseconds() > 0) {
    state->uptime_milliseconds = response.uptime_milliseconds();
  }
  for (const kvorumpb::Condition& reported : response.conditions()) {
    Condition condition = {
        .type = reported.type(), .detail = reported.detail(), .subject = reported.subject()};
    for (const uint64_t id : reported.members()) condition.members.emplace_back(id);
    std::ranges::sort(condition.members);
    state->conditions.push_back(std::move(condition));
  }
  for (const kvorumpb::PrefixQuotaUse& use : response.prefix_quotas()) {
    state->prefix_quotas.push_back({.prefix = use.prefix(),
                                    .used_bytes = std::max<int64_t>(use.used_bytes(), 0),
                                    .limit_bytes = std::max<int64_t>(use.limit_bytes(), 0),
                                    .is_child = use.is_child()});
  }
  for (const kvorumpb::Certificate& certificate : response.certificates()) {
    state->certificates.push_back({.flag = certificate.flag(),
                                   .subject = certificate.subject(),
                                   .not_before = CertificateTime(certificate.not_before()),
                                   .not_after = CertificateTime(certificate.not_after()),
                                   .is_ca = certificate.is_ca()});
  }
}

void AddServedCertificate(const std::string& subject, int64_t not_before, int64_t not_after,
                          MemberState* state) {
  state->certificates.push_back({.flag = "cert-file",
                                 .subject = subject,
                                 .not_before = CertificateTime(not_before),
                                 .not_after = CertificateTime(not_after)});
}

Failure Misdirected(const std::string& endpoint, const MemberState& state, ClusterId cluster) {
  return {.endpoint = endpoint,
          .cause = state.cluster == cluster
                       ? StrCat("this URL leads to member ", HexId(state.id))
                       : StrCat("this URL leads to another cluster, ", HexId(state.cluster))};
}

void CompleteView(ClusterView* view) {
  Index most_applied;
  for (const Member& member : view->members) {
    if (!member.state || member.state->applied < most_applied) continue;
    most_applied = member.state->applied;
    view->alarms = member.state->alarms;
  }
  std::ranges::sort(view->members, [](const Member& a, const Member& b) {
    return std::forward_as_tuple(a.name.empty(), a.name, a.id) <
           std::forward_as_tuple(b.name.empty(), b.name, b.id);
  });
}

}  // namespace kvorum::health
