#include "cmd/kvorum/check_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/log/log_descriptor.h"
#include "base/net/ip_address.h"
#include "base/net/socket_address.h"
#include "base/strings.h"
#include "base/threads/cgroup_quota.h"
#include "cmd/kvorum/certificate_files.h"
#include "features/audit/destination.h"
#include "net/tls/inspect/differences.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/bootstrap/has_member.h"
#include "server/datadir/data_paths.h"
#include "server/discovery/find_cluster.h"

namespace kvorum {
namespace {

struct ListenAddress {
  std::string url;
  std::string ip;  // Empty for the unspecified address, which covers both IP versions.
  uint16_t port = 0;
};

// The flags allow only IP addresses and "localhost" in listen URLs.
std::string ListenIp(const std::string& host) {
  const std::string ip = host == "localhost" ? "127.0.0.1" : CanonicalIp(host).value_or(host);
  return ip == "0.0.0.0" || ip == "::" ? "" : ip;
}

Status CheckForNewMember(const server::Config& config, const server::discovery::Options& options) {
  if (!server::discovery::IsConfigured(options)) return server::CheckInitialCluster(config);
  RETURN_IF_ERROR(server::discovery::CheckSettings(options, config));
  return CheckCertificateDates(DiscoveryCertificateFiles(options));
}

}  // namespace

Status CheckAddressConflicts(const std::vector<std::string>& listen_urls) {
  std::vector<ListenAddress> taken;
  for (const std::string& text : listen_urls) {
    ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    if (url.is_unix()) continue;
    ASSIGN_OR_RETURN(const uint16_t port, ParsePort(url.port()));
    if (port == 0) continue;
    const std::string ip = ListenIp(url.hostname());
    for (const ListenAddress& other : taken) {
      if (other.port != port || (other.ip != ip && !other.ip.empty() && !ip.empty())) continue;
      return absl::InvalidArgumentError(
          StrCat("cannot listen on both ", other.url, " and ", text, ": the addresses overlap"));
    }
    taken.push_back({.url = text, .ip = ip, .port = port});
  }
  return absl::OkStatus();
}

Status CheckCertificateDates(const std::vector<tls::CertificateFile>& files) {
  Status status;
  for (const tls::CertificateFile& file : files) {
    status.Update(tls::CheckValidity(file, SystemClock().WallNow()));
  }
  return status;
}

void WarnOfCertificateDifferences(const server::Config& config) {
  const auto warn = [](const tls::Options& options, std::string_view prefix) {
    for (const std::string& finding : tls::FindDifferences(options, prefix)) {
      LOG_WARN("a certificate may be rejected; see docs/tls.md#certificates-from-your-own-ca",
               {"finding", finding});
    }
  };
  warn(config.client_tls, "");
  warn(config.peer_tls, "peer-");
}

void WarnOfRevokedPeerCertificate(const server::Config& config) {
  for (const std::string& path : tls::FindRevokedFiles(config.peer_tls)) {
    LOG_WARN("--peer-crl-file revokes this member's own certificate, so its peers reject it",
             {"path", path},
             {"next-step", "issue a new certificate; see docs/tls.md#revoke-a-certificate"});
  }
}

void WarnOfSmallMemory(const server::Config& config) {
  if (config.cgroup_memory_bytes > 0) return;  // The limit is derived from the memory.
  const int64_t physical = int64_t{sysconf(_SC_PHYS_PAGES)} * sysconf(_SC_PAGESIZE);
  const int64_t has_mib = std::min(physical, ReadCgroupMemoryLimit().value_or(physical)) >> 20;
  const int64_t needs_mib = (config.memory_limit_bytes >> 20) * 5 / 4;
  if (has_mib >= needs_mib) return;
  LOG_WARN("this host has too little memory for --memory-limit-bytes; lower it on all members",
           {"memory-mib", has_mib}, {"required-mib", needs_mib},
           {"see", "docs/limits.md#sizing-rules"});
}

Status CheckAuditLogPath(const std::string& path) {
  if (path.empty() || audit::AuditStreamOf(path)) return absl::OkStatus();
  struct stat file = {};
  const Status status = lstat(path.c_str(), &file) == 0 && !S_ISREG(file.st_mode)
                            ? absl::InvalidArgumentError(StrCat(path, " is not a regular file"))
                            : log::CheckLogFile(path);
  return WithContext(status, "cannot open --audit-log");
}

Status CheckBootstrapSettings(const server::Config& config,
                              const server::discovery::Options& options) {
  if (config.external_bootstrap) return absl::OkStatus();  // The list need not name this member.
  Status status = CheckForNewMember(config, options);
  if (status.ok() || !server::HasMember(config, PosixEnv())) return status;
  LOG_WARN("the bootstrap settings are invalid, but a member with existing data ignores them",
           {"data-dir", config.data_dir}, {"error", status});
  return absl::OkStatus();
}

}  // namespace kvorum
