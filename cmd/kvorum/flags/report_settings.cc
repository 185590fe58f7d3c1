// Defines the settings that must be equal on all members.

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <set>

#include "base/go/go_duration.h"
#include "base/sha256.h"
#include "cmd/kvorum/flags/make_config.h"
#include "cmd/kvorum/flags/passwords.h"

namespace kvorum::flags {
namespace {

// The shared flags whose canonical text is their effective value. Other findings compare
// --quota-backend-bytes, --auto-join-size, --auto-join-replace-after and the backup's keys.
constexpr std::string_view kSharedFlags[] = {
    "audit-log-strict",    "auto-join",          "auto-maintenance",
    "client-cert-auth",    "digest-check-time",  "election-timeout",
    "enable-grpc-gateway", "heartbeat-interval", "max-learners",
    "max-txn-ops",         "pre-vote",           "strict-reconfig-check",
    "unsafe-no-fsync"};

// Hides the items, and ignores their order and repetitions.
std::string DigestOfSet(const Strings& items) {
  if (items.empty()) return "none";
  return "digest " + HexSha256(absl::StrJoin(std::set(std::from_range, items), "\n")).substr(0, 12);
}

std::string DigestOfQuotas(const prefix_quota::Quotas& quotas) {
  Strings items;
  for (const auto& [prefix, bytes] : quotas) items.push_back(StrCat(prefix, "=", bytes));
  return DigestOfSet(items);
}

// The parameters say how this host reaches the bucket. `backup-timelines-differ` reveals members
// that reach different stores.
std::string DigestOfBackupUrl(std::string url) {
  url = url.substr(0, url.find('?'));
  while (url.ends_with('/')) url.pop_back();
  return DigestOfSet({url});
}

// Returns a list such as "daily=7,weekly=4" in canonical form.
std::string SortedCounts(std::string list) {
  std::erase_if(list, absl::ascii_isspace);
  std::set<std::string> items = absl::StrSplit(list, ',', absl::SkipEmpty());
  std::erase_if(items, [](const std::string& item) { return item.ends_with("=0"); });
  return items.empty() ? "none" : absl::StrJoin(items, ",");
}

// Returns the shared settings that have several spellings, or that not every user may read.
// DiagnosticsService adds --auto-compaction-retention, whose parser belongs to the member.
std::map<std::string, std::string> EffectiveValues(const Settings& settings) {
  const server::Config& config = settings.config;
  const tls::Options& peer = config.peer_tls;
  const auto text = [](bool value) { return value ? "true" : "false"; };
  return {{"audit-log", settings.audit.path.empty() ? "none" : "set"},
          {"audit-log-exclude-prefixes", DigestOfSet(settings.audit.exclude_prefixes)},
          {"audit-log-read-prefixes", DigestOfSet(settings.audit.read_prefixes)},
          {"auth-token", config.auth_token.substr(0, config.auth_token.find(','))},
          {"auth-token-ttl", FormatGoDuration(config.auth_token_ttl)},
          {"client-cert-allowed-hostname", DigestOfSet(config.client_tls.allowed_hostnames)},
          {"feature-gates", StrCat("LeaseCheckpoint=", text(config.lease_checkpoint))},
          {"max-request-bytes", StrCat(config.max_request_bytes)},
          {"memory-limit-bytes", StrCat(config.memory_limit_bytes,
                                        config.cgroup_memory_bytes > 0 ? " from the cgroup" : "")},
          {"peer-cert-allowed-cn", DigestOfSet(peer.allowed_cns)},
          {"peer-cert-allowed-hostname", DigestOfSet(peer.allowed_hostnames)},
          {"peer-client-cert-auth", text(peer.client_cert_auth || !peer.trusted_ca_file.empty())},
          {"prefix-quota", DigestOfQuotas(settings.prefix_quotas.exact)},
          {"prefix-quota-each", DigestOfQuotas(settings.prefix_quotas.each)},
          {"tls-min-version", peer.min_version == tls::Version::kTls13 ? "TLS1.3" : "TLS1.2"}};
}

}  // namespace

health::SettingReport ReportSettings(const FlagValues& values, const Settings& resolved) {
  health::SettingReport report = {.shared = EffectiveValues(resolved)};
  const bool has_backup = !resolved.backup.url.empty();
  if (has_backup) {  // Otherwise the finding is `backup-partial`.
    report.shared["backup-url"] = DigestOfBackupUrl(resolved.backup.url);
    report.shared["backup-retention"] = FormatGoDuration(resolved.backup.schedule.retention);
  }
  for (const Flag& flag : values.flags) {
    if (flag.name.empty() || flag.section.empty()) continue;
    const std::string name(flag.name);
    const std::string value = flag.field.Text();
    // The server log shows these two, as in etcd, but they admit a member to a cluster.
    const bool is_token = name == "initial-cluster-token" || name == "discovery-token";
    report.flags.push_back(
        {.name = name,
         .value = WithoutPassword(is_token ? Secret::kAll : flag.traits.secret, value),
         .is_set = flag.is_set});
    if (std::ranges::contains(kSharedFlags, flag.name)) report.shared[name] = value;
    if (has_backup && name == "backup-restore-points") report.shared[name] = SortedCounts(value);
    if (name.ends_with("trusted-ca-file") || name.ends_with("-crl-file")) {
      report.trust_files[name] = value;
    }
  }
  return report;
}

}  // namespace kvorum::flags
