#include "features/health/diagnostics_service.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "base/build_info.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "base/utf8.h"
#include "features/backup/status.h"
#include "features/health/doubts.h"
#include "features/prefix_quota/prefix_quotas.h"
#include "net/tls/reload_status.h"
#include "proto/kvorum.pb.h"
#include "server/conditions.h"
#include "server/jobs/auto_compactor.h"

namespace kvorum::health {
namespace {

constexpr size_t kMaxDescribedQuotas = 16;

// Protobuf rejects a string that is not UTF-8, and paths and errors may contain any bytes.
std::string Utf8OrEscaped(const std::string& text) {
  return IsUtf8(text) ? text : absl::CHexEscape(text);
}

void DescribeSettings(const server::Config& config, kvorumpb::DescribeResponse* response) {
  response->set_auto_join(config.auto_join);
  response->set_auto_maintenance(config.auto_maintenance);
  response->set_audit_strict(config.audit.strict);
  const StatusOr<server::CompactionRetention> retention = server::ParseCompactionRetention(
      config.auto_compaction_mode, config.auto_compaction_retention);
  response->set_auto_compaction(retention.ok() && !retention->off());
}

void DescribeDrill(const backup::DrillStatus& drill, kvorumpb::RestoreDrill* out) {
  using std::chrono::milliseconds;
  out->set_time_unix_milliseconds(
      std::chrono::floor<milliseconds>(drill.time.time_since_epoch()).count());
  out->set_age_milliseconds(std::chrono::floor<milliseconds>(drill.age).count());
  out->set_revision(drill.revision.value());
  out->set_error(Utf8OrEscaped(drill.error));
}

void DescribeBackup(const backup::BackupStatus& status, kvorumpb::Backup* out) {
  if (status.last_drill) DescribeDrill(*status.last_drill, out->mutable_last_drill());
  if (status.last_verified_drill) {
    DescribeDrill(*status.last_verified_drill, out->mutable_last_verified_drill());
  }
  out->set_uploading(status.uploading);
  out->set_timeline(status.timeline);
  out->set_key_problem(status.problems.key);
  out->set_vanished_timeline(status.problems.vanished_timeline);
  out->set_forked_timeline(status.problems.forked_timeline);
  out->set_newer_timeline(status.problems.newer_timeline);
  out->set_time_ahead_milliseconds(status.time_ahead / std::chrono::milliseconds(1));
  out->set_revision(status.revision.value());
  out->set_age_milliseconds(std::chrono::floor<std::chrono::milliseconds>(status.age).count());
  out->set_error(Utf8OrEscaped(status.error));
}

void DescribeDisks(const server::ServerStatus& status, kvorumpb::DescribeResponse* response) {
  for (const auto& [part, bytes] : status.disk_free_bytes) {
    kvorumpb::Disk* const disk = response->add_disks();
    disk->set_part(part);
    disk->set_free_bytes(bytes);
    const auto inodes = status.disk_free_inodes.find(part);
    if (inodes == status.disk_free_inodes.end()) continue;
    disk->set_limits_inodes(true);
    disk->set_free_inodes(inodes->second);
  }
}

void DescribeCondition(const server::Condition& condition, kvorumpb::Condition* out) {
  out->set_type(server::ConditionName(condition.type));
  out->set_subject(Utf8OrEscaped(condition.subject));
  for (const MemberId id : condition.members) out->add_members(id.value());
  out->set_detail(Utf8OrEscaped(condition.detail));
}

void DescribeTlsFailures(kvorumpb::DescribeResponse* response) {
  for (const tls::FileStatus& file : tls::FileStatuses()) {
    if (file.status.ok()) continue;
    kvorumpb::Condition* const out = response->add_conditions();
    out->set_type(file.kind == "crl" ? "crl_unusable" : "tls_reload_failing");
    out->set_subject(Utf8OrEscaped(file.path));
    out->set_detail(Utf8OrEscaped(StrCat(tls::EffectOfFailure(file.kind), " Loading ", file.path,
                                         " failed: ", file.status.message())));
  }
}

void DescribeIneffectiveSettings(kvorumpb::DescribeResponse* response) {
  for (const Doubt& doubt : IneffectiveSettings()) {
    kvorumpb::Condition* const out = response->add_conditions();
    out->set_type("setting_ineffective");
    out->set_subject(doubt.flag);
    out->set_detail(Utf8OrEscaped(MaskUrlCredentials(doubt.text)));
  }
}

void DescribeQuotas(const prefix_quota::PrefixQuotas& quotas,
                    kvorumpb::DescribeResponse* response) {
  std::vector<prefix_quota::PrefixQuotas::Use> uses = quotas.Uses();
  std::ranges::stable_sort(uses, std::greater(), [](const prefix_quota::PrefixQuotas::Use& use) {
    return static_cast<double>(use.used_bytes) /
           static_cast<double>(std::max<int64_t>(use.limit_bytes, 1));
  });
  if (uses.size() > kMaxDescribedQuotas) uses.resize(kMaxDescribedQuotas);
  for (const prefix_quota::PrefixQuotas::Use& use : uses) {
    kvorumpb::PrefixQuotaUse* const out = response->add_prefix_quotas();
    out->set_prefix(use.prefix);
    out->set_used_bytes(use.used_bytes);
    out->set_limit_bytes(use.limit_bytes);
  }
}

void DescribeCertificate(const tls::CertificateInUse& used, kvorumpb::Certificate* out) {
  out->set_flag(used.file.flag);
  out->set_subject(used.validity.subject);
  out->set_not_before(used.validity.not_before);
  out->set_not_after(used.validity.not_after);
  out->set_is_ca(used.file.is_ca_bundle);
}

}  // namespace

DiagnosticsService::DiagnosticsService(const api::ServiceContext& context,
                                       api::CertificateSource certificates)
    : api::Service(context, "kvorumpb.Diagnostics"), certificates_(std::move(certificates)) {
  Add(api::UnaryMethod{.name = "Describe",
                       .handle = Handler(&DiagnosticsService::Describe),
                       .on_learner = api::OnLearner::kServed,
                       .required_role = api::RequiredRole::kUsers});
}

api::Task<api::Reply> DiagnosticsService::Describe(api::UnaryCall& call) {
  kvorumpb::DescribeRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  kvorumpb::DescribeResponse response;
  interceptors().FillHeader(response.mutable_header());
  response.set_version(kKvorumVersion);
  response.set_commit(kKvorumCommit);
  DescribeSettings(server().config(), &response);
  const server::ServerStatus status = server().status();
  DescribeDisks(status, &response);
  for (const server::Condition& condition : server().conditions().Active()) {
    DescribeCondition(condition, response.add_conditions());
  }
  DescribeTlsFailures(&response);
  DescribeIneffectiveSettings(&response);
  const Duration uptime = std::chrono::steady_clock::now() - started_;
  response.set_uptime_milliseconds(std::max<int64_t>(uptime / std::chrono::milliseconds(1), 1));
  if (const prefix_quota::PrefixQuotas* const quotas = server().prefix_quotas()) {
    DescribeQuotas(*quotas, &response);
  }
  if (status.backup) DescribeBackup(*status.backup, response.mutable_backup());
  if (certificates_) {
    for (const tls::CertificateInUse& used : certificates_()) {
      DescribeCertificate(used, response.add_certificates());
    }
  }
  co_return response;
}

}  // namespace kvorum::health
