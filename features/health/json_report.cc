#include "features/health/json_report.h"

#include <optional>

#include <nlohmann/json.hpp>

#include "base/url_credentials.h"
#include "features/health/time_text.h"

namespace kvorum::health {
namespace {

using Json = nlohmann::ordered_json;

template <typename T>
Json OrNull(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

Json CertificateJson(const Certificate& certificate) {
  return {{"flag", certificate.flag},
          {"subject", certificate.subject},
          {"isCA", certificate.is_ca},
          {"notBefore", UtcTimeText(certificate.not_before)},
          {"notAfter", UtcTimeText(certificate.not_after)}};
}

Json DrillJson(const std::optional<DrillState>& drill) {
  if (!drill) return nullptr;
  return {{"time", UtcTimeText(drill->time)},
          {"ageSeconds", static_cast<double>(drill->age_milliseconds) / 1000},
          {"revision", drill->revision.value()},
          {"error", drill->error.empty() ? Json() : Json(drill->error)}};
}

Json BackupJson(const BackupState& backup) {
  return {{"uploading", backup.uploading},
          {"timeline", backup.timeline.empty() ? Json() : Json(backup.timeline)},
          {"revision", backup.revision.value()},
          {"ageSeconds", static_cast<double>(backup.age_milliseconds) / 1000},
          {"error", backup.error.empty() ? Json() : Json(backup.error)},
          {"lastDrill", DrillJson(backup.last_drill)},
          {"lastVerifiedDrill", DrillJson(backup.last_verified_drill)}};
}

Json ClusterBackupJson(const ClusterView& view) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return nullptr;
  Json json = BackupJson(ClusterBackupOf(view, *reporter));
  json["member"] = HexId(reporter->id);
  return json;
}

Json StateJson(const Member& member, const MemberState& state, const ClusterView& view) {
  Json certificates = Json::array();
  for (const Certificate& certificate : state.certificates) {
    certificates.push_back(CertificateJson(certificate));
  }
  Json program;
  if (state.program != Program::kUnknown) {
    program = state.program == Program::kEtcd ? "etcd" : "kvorum";
  }
  return {{"endpoint", member.endpoint},
          {"program", program},
          {"etcdVersion", state.etcd_version},
          {"kvorumVersion", state.kvorum_version.empty() ? Json() : Json(state.kvorum_version)},
          {"leader", state.leader == MemberId() ? Json() : Json(HexId(state.leader))},
          {"raftTerm", state.term.value()},
          {"raftIndex", state.committed.value()},
          {"raftAppliedIndex", state.applied.value()},
          {"lag", LagOf(state, view)},
          {"dbSize", state.db_size_bytes},
          {"dbSizeInUse", state.db_in_use_bytes},
          {"dbSizeQuota", state.quota_bytes == 0 ? Json() : Json(state.quota_bytes)},
          {"diskFree", OrNull(FreeDiskOf(state))},
          {"certificates", certificates},
          {"backup", state.backup ? BackupJson(*state.backup) : Json()},
          {"leaderPriority", OrNull(PriorityOf(member))}};
}

Json MemberJson(const Member& member, const ClusterView& view) {
  return {{"id", HexId(member.id)},
          {"name", member.name},
          {"role", RoleName(RoleOf(member))},
          {"isLearner", member.is_learner},
          {"peerURLs", member.peer_urls},
          {"clientURLs", member.client_urls},
          {"alarms", AlarmsOf(member, view)},
          {"status", member.state ? StateJson(member, *member.state, view) : Json()}};
}

Json FindingJson(const Finding& finding) {
  Json members = Json::array();
  for (const MemberId id : finding.members) members.push_back(HexId(id));
  return {{"severity", SeverityName(finding.severity)},
          {"code", finding.code},
          {"members", members},
          {"summary", finding.summary},
          {"remedy", finding.remedy},
          {"docs", finding.page}};
}

}  // namespace

std::string StatusJson(const ClusterView& view, const Findings& findings) {
  const Severity worst = WorstOf(findings);
  Json json = {{"clusterID", view.id == ClusterId() ? Json() : Json(HexId(view.id))},
               {"health", worst == Severity::kNotice ? "healthy" : SeverityName(worst)},
               {"backup", ClusterBackupJson(view)},
               {"members", Json::array()},
               {"findings", Json::array()}};
  for (const Member& member : view.members) json["members"].push_back(MemberJson(member, view));
  for (const Finding& finding : findings) json["findings"].push_back(FindingJson(finding));
  return MaskUrlCredentials(
             json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace)) +
         "\n";
}

}  // namespace kvorum::health
