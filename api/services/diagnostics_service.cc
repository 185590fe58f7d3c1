#include "api/services/diagnostics_service.h"

#include <absl/strings/escaping.h>

#include <chrono>
#include <utility>

#include "base/build_info.h"
#include "base/utf8.h"
#include "proto/kvorum.pb.h"
#include "server/jobs/auto_compactor.h"

namespace kvorum::api {
namespace {

void DescribeSettings(const server::Config& config, kvorumpb::DescribeResponse* response) {
  response->set_auto_join(config.auto_join);
  response->set_auto_maintenance(config.auto_maintenance);
  const StatusOr<server::CompactionRetention> retention = server::ParseCompactionRetention(
      config.auto_compaction_mode, config.auto_compaction_retention);
  response->set_auto_compaction(retention.ok() && !retention->off());
}

void DescribeBackup(const server::BackupStatus& status, kvorumpb::Backup* out) {
  out->set_uploading(status.uploading);
  out->set_timeline(status.timeline);
  out->set_revision(status.revision.value());
  out->set_age_milliseconds(std::chrono::floor<std::chrono::milliseconds>(status.age).count());
  // The error may quote the target's response, and Protobuf rejects a string that is not UTF-8.
  out->set_error(IsUtf8(status.error) ? status.error : absl::CHexEscape(status.error));
}

void DescribeCertificate(const server::tls::CertificateInUse& used, kvorumpb::Certificate* out) {
  out->set_flag(used.file.flag);
  out->set_subject(used.validity.subject);
  out->set_not_before(used.validity.not_before);
  out->set_not_after(used.validity.not_after);
  out->set_is_ca(used.file.is_ca_bundle);
}

}  // namespace

DiagnosticsService::DiagnosticsService(const ServiceContext& context,
                                       CertificateSource certificates)
    : Service(context, "kvorumpb.Diagnostics"), certificates_(std::move(certificates)) {
  Add(UnaryMethod{.name = "Describe",
                  .handle = Handler(&DiagnosticsService::Describe),
                  .on_learner = OnLearner::kServed,
                  .required_role = RequiredRole::kUsers});
}

Task<Reply> DiagnosticsService::Describe(UnaryCall& call) {
  kvorumpb::DescribeRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  kvorumpb::DescribeResponse response;
  interceptors().FillHeader(response.mutable_header());
  response.set_version(kKvorumVersion);
  response.set_commit(kKvorumCommit);
  DescribeSettings(server().config(), &response);
  const server::ServerStatus status = server().status();
  for (const auto& [part, bytes] : status.disk_free_bytes) {
    kvorumpb::Disk* const disk = response.add_disks();
    disk->set_part(part);
    disk->set_free_bytes(bytes);
  }
  if (status.backup) DescribeBackup(*status.backup, response.mutable_backup());
  if (certificates_) {
    for (const server::tls::CertificateInUse& used : certificates_()) {
      DescribeCertificate(used, response.add_certificates());
    }
  }
  co_return response;
}

}  // namespace kvorum::api
