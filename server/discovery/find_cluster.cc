#include "server/discovery/find_cluster.h"

#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "net/dial/channels.h"
#include "server/bootstrap/has_member.h"
#include "server/datadir/data_paths.h"
#include "server/discovery/grpc_registry.h"
#include "server/discovery/join_cluster.h"
#include "server/discovery/srv_cluster.h"
#include "server/member.h"
#include "server/membership/initial_cluster.h"

namespace kvorum::server::discovery {
namespace {

StatusOr<std::string> QueryService(const Options& options, const Config& config) {
  const Joiner joiner = {.token = options.token,
                         .id = ComputeMemberId(config.initial_advertise_peer_urls, options.token),
                         .peers = TextOf({{config.name, config.initial_advertise_peer_urls}})};
  ASSIGN_OR_RETURN(const std::unique_ptr<Registry> registry, OpenRegistry(options.service));
  return JoinCluster(*registry, joiner, [](Duration pause) { std::this_thread::sleep_for(pause); });
}

Status CheckClusterIsNew(const Config& config) {
  if (config.initial_cluster_state != "existing") return absl::OkStatus();
  return absl::InvalidArgumentError(
      "discovery URL should not be set when joining existing initial cluster");
}

Status FindByToken(const Options& options, Config* config) {
  RETURN_IF_ERROR(CheckClusterIsNew(*config));
  LOG_INFO("Bootstrapping cluster using v3 discovery.", {"discovery-token", options.token},
           {"discovery-endpoints", options.service.endpoints});
  StatusOr<std::string> cluster = QueryService(options, *config);
  if (!cluster.ok()) {
    LOG_ERROR("discovery failed to join cluster", {"discovery-token", options.token},
              {"discovery-endpoints", options.service.endpoints}, {"error", cluster.status()});
    if (absl::IsResourceExhausted(cluster.status())) {
      LOG_WARN("do not reuse discovery token; generate a new one to bootstrap a cluster");
    }
    return Status(cluster.status().code(), StrCat("failed to join discovery cluster (",
                                                  ToStd(cluster.status().message()), ")"));
  }
  LOG_INFO("discovery joined cluster successfully", {"discovery-token", options.token},
           {"discovery-endpoints", options.service.endpoints}, {"cluster", *cluster});
  config->initial_cluster = *std::move(cluster);
  config->initial_cluster_token = options.token;
  return absl::OkStatus();
}

Status FindByDomain(const Options& options, Config* config) {
  ASSIGN_OR_RETURN(config->initial_cluster, LookUpCluster(options, *config));
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::string> LookUpCluster(const Options& options, const Config& config) {
  const tls::Options& peers = config.peer_tls;
  const DomainQuery query = {
      .domain = options.domain,
      .service_suffix = options.service_suffix,
      .name = config.name,
      .advertised_urls = config.initial_advertise_peer_urls,
      .by_system_cas = peers.trusted_ca_file.empty() && !peers.skip_server_verification,
      .requires_self = !config.external_bootstrap};
  return ClusterOfDomain(query, NameService());
}

Status FindCluster(const Options& options, Env& env, Config* config) {
  if (!IsConfigured(options) || config->external_bootstrap) return absl::OkStatus();
  const bool by_token = !options.service.endpoints.empty();
  if (!HasMember(*config, env)) {
    if (by_token) return FindByToken(options, config);
    return WithContext(FindByDomain(options, config), "error setting up initial cluster");
  }
  if (by_token) {
    LOG_WARN("discovery token is ignored since cluster already initialized; valid logs are found",
             {"wal-dir", DataPaths::Of(*config).wal});
  }
  return absl::OkStatus();
}

bool IsConfigured(const Options& options) {
  return !options.service.endpoints.empty() || !options.domain.empty();
}

Status CheckSettings(const Options& options, const Config& config) {
  if (options.service.endpoints.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckClusterIsNew(config));
  return dial::UsesTls(options.service) ? dial::CheckTlsFiles(options.service) : absl::OkStatus();
}

}  // namespace kvorum::server::discovery
