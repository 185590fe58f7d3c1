#include "features/health/diagnostics_service.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/rpc/await_server.h"
#include "base/build_info.h"
#include "base/go/go_duration.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "base/utf8.h"
#include "net/tls/inspect/remote_problems.h"
#include "net/tls/session/reload_status.h"
#include "proto/kvorum.pb.h"
#include "server/compaction/auto_compactor.h"
#include "server/conditions.h"

namespace kvorum::health {
namespace {

void DescribeSetting(const SettingReport::Flag& flag, kvorumpb::Setting* out) {
  out->set_name(flag.name);
  out->set_value(Utf8OrEscaped(flag.value));
  out->set_is_set(flag.is_set);
}

void DescribeSettings(const server::Config& config, const SettingReport& report,
                      kvorumpb::DescribeResponse* response) {
  std::map<std::string, std::string> shared = report.shared;
  const StatusOr<server::CompactionRetention> retention = server::ParseCompactionRetention(
      config.auto_compaction_mode, config.auto_compaction_retention);
  response->set_auto_compaction(retention.ok() && !retention->off());
  if (retention.ok()) {
    shared["auto-compaction-retention"] = retention->revisions > 0
                                              ? StrCat(retention->revisions, " revisions")
                                              : FormatGoDuration(retention->period);
  }
  const std::vector<tls::FileStatus> files = tls::FileStatuses();
  for (const auto& [flag, path] : report.trust_files) {
    if (path.empty()) shared[flag] = "none";
    for (const tls::FileStatus& file : files) {
      if (file.path == path && !file.contents.empty()) shared[flag] = file.contents;
    }
  }
  for (const auto& [name, value] : shared) {
    DescribeSetting({.name = name, .value = value}, response->add_shared_settings());
  }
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
  std::string subject = condition.subject;
  // The number only keeps two doubts about one flag apart.
  if (condition.type == server::ConditionType::kSettingIneffective)
    subject = subject.substr(0, subject.find('#'));
  out->set_subject(Utf8OrEscaped(subject));
  for (const MemberId id : condition.members) out->add_members(id.value());
  out->set_detail(Utf8OrEscaped(condition.detail));
}

void DescribeTlsFailures(kvorumpb::DescribeResponse* response) {
  for (const tls::FileStatus& file : tls::FileStatuses()) {
    if (file.status.ok()) continue;
    DescribeCondition({.type = file.kind == "crl" ? server::ConditionType::kCrlUnusable
                                                  : server::ConditionType::kTlsReloadFailing,
                       .subject = file.path,
                       .detail = StrCat(tls::EffectOfFailure(file.kind), " Loading ", file.path,
                                        " failed: ", file.status.message())},
                      response->add_conditions());
  }
  for (const tls::RemoteProblem& problem : tls::RemoteProblems(SystemClock().Now())) {
    kvorumpb::Condition* const condition = response->add_conditions();
    condition->set_type(std::string(problem.type));
    condition->set_subject(problem.subject);
    condition->set_detail(problem.detail);
  }
}

void DescribeCertificate(const tls::CertificateInUse& used, kvorumpb::Certificate* out) {
  out->set_flag(used.file.flag);
  out->set_subject(used.validity.subject);
  out->set_not_before(used.validity.not_before);
  out->set_not_after(used.validity.not_after);
  out->set_is_ca(used.file.is_ca_bundle);
}

// Any feature's text may quote a URL, so this covers all strings of a message.
void MaskAllUrls(google::protobuf::Message* message) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& values = *message->GetReflection();
  std::vector<const FieldDescriptor*> fields;
  values.ListFields(*message, &fields);
  for (const FieldDescriptor* const field : fields) {
    const bool nested = field->type() == FieldDescriptor::TYPE_MESSAGE;
    if (!nested && field->type() != FieldDescriptor::TYPE_STRING) continue;
    if (field->is_repeated()) {
      for (int i = 0; i < values.FieldSize(*message, field); ++i) {
        if (nested) {
          MaskAllUrls(values.MutableRepeatedMessage(message, field, i));
        } else {
          const std::string text = values.GetRepeatedString(*message, field, i);
          values.SetRepeatedString(message, field, i, MaskUrlCredentials(text));
        }
      }
    } else if (nested) {
      MaskAllUrls(values.MutableMessage(message, field));
    } else {
      values.SetString(message, field, MaskUrlCredentials(values.GetString(*message, field)));
    }
  }
}

}  // namespace

DiagnosticsService::DiagnosticsService(const api::ServiceContext& context,
                                       const server::Extensions& extensions,
                                       CertificateSource certificates, SettingReport settings)
    : api::Service(context, "kvorumpb.Diagnostics"),
      extensions_(extensions),
      certificates_(std::move(certificates)),
      settings_(std::move(settings)) {
  Add(api::UnaryMethod{.name = "Describe",
                       .handle = Handler(&DiagnosticsService::Describe),
                       .on_learner = api::OnLearner::kServed,
                       .required_role = api::RequiredRole::kUsers});
}

// The monitor needs longer to confirm a stall than a status request lasts by default, and the
// client needs a part of that time for its other requests.
api::Task<std::vector<server::Condition>> DiagnosticsService::TestDisks(api::UnaryCall& call) {
  constexpr Duration kMaxAge = std::chrono::seconds(2);
  constexpr Duration kMinWait = std::chrono::seconds(1);
  constexpr Duration kMaxWait = std::chrono::seconds(3);
  const TimePoint began = SystemClock().Now();
  const Duration wait = std::clamp<Duration>((call.deadline() - began) / 3 * 2, kMinWait, kMaxWait);
  for (;;) {
    const Duration waited = SystemClock().Now() - began;
    std::vector<server::Condition> suspected = server().ProbeDisks(kMaxAge + waited);
    extensions_.ProbeDisks(kMaxAge + waited, &suspected);
    if (suspected.empty() || waited >= wait) co_return suspected;
    const bool slept = co_await api::Sleep(call.loop(), api::kDiskPollInterval);
    if (!slept) co_return std::vector<server::Condition>();
  }
}

api::Task<api::Reply> DiagnosticsService::Describe(api::UnaryCall& call) {
  kvorumpb::DescribeRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  const std::vector<server::Condition> suspected = co_await TestDisks(call);
  kvorumpb::DescribeResponse response;
  for (const server::Condition& condition : suspected) {
    DescribeCondition(condition, response.add_conditions());
  }
  interceptors().FillHeader(response.mutable_header());
  response.set_version(kKvorumVersion);
  response.set_commit(kKvorumCommit);
  response.set_may_read_all_keys(true);
  if (authenticator().enabled()) {
    server::AuthInfo user;
    server::Error error = co_await authenticator().Identify(call, &user);
    const std::string all(1, '\0');
    const auto check = [&] { return server().auth().MayRead(user, all, all); };
    if (error == server::Error::kOk) error = authenticator().Authorize(call.context, &user, check);
    response.set_may_read_all_keys(error == server::Error::kOk);
  }
  DescribeSettings(server().config(), settings_, &response);
  if (request.with_settings() && authenticator().CheckRootNow(call.context) == server::Error::kOk) {
    for (const auto& flag : settings_.flags) DescribeSetting(flag, response.add_settings());
  }
  const server::ServerStatus status = server().status();
  DescribeDisks(status, &response);
  for (const server::Condition& condition : server().conditions().Active()) {
    DescribeCondition(condition, response.add_conditions());
  }
  DescribeTlsFailures(&response);
  extensions_.Describe(&response);
  const Duration uptime = std::chrono::steady_clock::now() - started_;
  response.set_uptime_milliseconds(std::max<int64_t>(uptime / std::chrono::milliseconds(1), 1));
  if (certificates_) {
    for (const tls::CertificateInUse& used : certificates_()) {
      DescribeCertificate(used, response.add_certificates());
    }
  }
  MaskAllUrls(&response);
  co_return response;
}

}  // namespace kvorum::health
