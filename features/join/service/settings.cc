#include "features/join/service/settings.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/go/go_duration.h"
#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/net/ip_address.h"
#include "base/strings.h"
#include "features/join/protocol/survey.h"
#include "features/join/service/follower_health.h"
#include "net/tls/inspect/shared_ca.h"
#include "server/membership/initial_cluster.h"

namespace kvorum::join {
namespace {

Status Insecure(std::string_view problem) {
  return absl::InvalidArgumentError(
      StrCat("--auto-join lets anyone who can connect to the peer port join the cluster, so it "
             "requires ",
             problem, ". On a trusted network, --auto-join-insecure turns this check off"));
}

// The unspecified address is not a loopback address: it listens on all interfaces.
bool IsLoopbackUrl(const std::string& text) {
  const StatusOr<Url> url = ParseUrl(text);
  if (!url.ok()) return false;
  const std::string ip = CanonicalIp(url->hostname()).value_or("");
  return url->is_unix() || url->hostname() == "localhost" || ip == "::1" || ip.starts_with("127.");
}

// An empty list means that DNS provides the peers.
bool AllOnLoopback(const server::Config& config, const server::InitialCluster& list) {
  const auto on_loopback = [](const std::vector<std::string>& urls) {
    return std::ranges::all_of(urls, IsLoopbackUrl);
  };
  return !list.empty() && on_loopback(config.listen_peer_urls) &&
         on_loopback(config.initial_advertise_peer_urls) &&
         std::ranges::all_of(list, on_loopback, &server::InitialCluster::value_type::second);
}

Status CheckPeerTls(const server::Config& config) {
  for (const std::string& url : config.listen_peer_urls) {
    if (url.starts_with("https:") || url.starts_with("unixs:")) continue;
    return Insecure(StrCat("mTLS on all peer URLs, but ", url, " has no TLS"));
  }
  const tls::Options& peers = config.peer_tls;
  const bool has_names = !peers.allowed_cns.empty() || !peers.allowed_hostnames.empty();
  // With --peer-client-cert-auth alone, every certificate of a public CA is accepted.
  if (peers.trusted_ca_file.empty() && !(peers.client_cert_auth && has_names)) {
    return Insecure("mTLS with --peer-trusted-ca-file");
  }
  if (has_names || config.client_tls.trusted_ca_file.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool shared,
                   tls::SharesCa(peers.trusted_ca_file, config.client_tls.trusted_ca_file));
  if (!shared) return absl::OkStatus();
  return Insecure(
      "a peer CA that does not sign client certificates, or --peer-cert-allowed-cn or "
      "--peer-cert-allowed-hostname; --peer-trusted-ca-file accepts the clients of "
      "--trusted-ca-file");
}

Status CheckReplacement(const Options& options, const server::Config& config) {
  constexpr uint64_t kMinSize = 3;
  if (options.size != 0 && options.size < kMinSize) {
    return absl::InvalidArgumentError(
        "--auto-join-size must be at least 3, because a smaller cluster has no quorum after a "
        "failure");
  }
  if (options.size != 0 && options.expect > options.size) {
    return absl::InvalidArgumentError("--auto-join-expect must not exceed --auto-join-size");
  }
  if (options.replace_after == Duration::zero()) return absl::OkStatus();
  if (options.size == 0) {
    return absl::InvalidArgumentError("--auto-join-replace-after requires --auto-join-size");
  }
  const Duration minimum = FollowerHealth::kSilentTimeouts * ElectionTimeout(config);
  if (options.replace_after >= minimum) return absl::OkStatus();
  return absl::InvalidArgumentError(StrCat("--auto-join-replace-after must be at least ",
                                           FollowerHealth::kSilentTimeouts, " election timeouts (",
                                           FormatGoDuration(minimum), ")"));
}

}  // namespace

Status CheckSettings(const Options& options, const server::Config& config,
                     const server::discovery::Options& discovery) {
  if (!options.enabled) {
    if (options.insecure || options.bootstrap || options.expect != 0 || options.size != 0 ||
        options.replace_after != Duration::zero()) {
      LOG_WARN("the --auto-join-* flags have no effect without --auto-join");
    }
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckReplacement(options, config));
  if (!discovery.service.endpoints.empty()) {
    return absl::InvalidArgumentError(
        "--auto-join cannot be used with --discovery-endpoints; use --initial-cluster or "
        "--discovery-srv");
  }
  if (!discovery.domain.empty() && options.expect == 0) {
    return absl::InvalidArgumentError(
        "--auto-join with --discovery-srv requires --auto-join-expect, because DNS may list only "
        "some of the members");
  }
  const StatusOr<server::InitialCluster> list = server::ParseInitialCluster(config.initial_cluster);
  RETURN_IF_ERROR(list.status(), "--auto-join: invalid --initial-cluster");
  RETURN_IF_ERROR(server::MembersOf(*list, config.initial_cluster_token).status(), "--auto-join");
  if (AllOnLoopback(config, *list)) return absl::OkStatus();
  const Status secure = CheckPeerTls(config);
  if (secure.ok() || !options.insecure) return secure;
  LOG_WARN("--auto-join-insecure is set: anyone who can connect to the peer port can join");
  return absl::OkStatus();
}

}  // namespace kvorum::join
