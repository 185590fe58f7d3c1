#include "cmd/kvorum/flags/make_config.h"

#include <algorithm>
#include <limits>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "cmd/kvorum/flags/backup_options.h"
#include "cmd/kvorum/flags/default_host.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_warnings.h"
#include "cmd/kvorum/flags/log_flags.h"
#include "cmd/kvorum/flags/prefix_quota_flag.h"
#include "server/auth/password.h"

namespace kvorum::flags {
namespace {

constexpr char kExtensiveMetrics[] = "extensive";
constexpr Duration kMinProgressInterval = std::chrono::milliseconds(100);
constexpr Duration kGrpcMinTime = std::chrono::minutes(5);
constexpr Duration kGrpcMinInterval = std::chrono::seconds(1);
constexpr uint32_t kUnlimitedStreams = std::numeric_limits<uint32_t>::max();

// Larger values of --max-request-bytes are lowered to this. A record above 1 GiB cannot be exported
// to a snapshot, and a WAL record above 2 GiB cannot be read back.
constexpr uint32_t kRequestBytesCeiling = 1023 << 20;

const server::Config& DefaultConfig() { return Defaults().config; }

uint64_t Megabytes(uint64_t count) {
  return std::min<uint64_t>(count, std::numeric_limits<int64_t>::max() >> 20) << 20;
}

void CapDurations(Settings& settings) {
  for (const FlagDefinition& flag : FlagTable(settings)) {
    if (Duration* const* field = std::get_if<Duration*>(&flag.field.pointer)) {
      **field = std::min(**field, kLongestWait);
    }
  }
}

template <typename T>
void ZeroMeansDefault(server::Config& config, T server::Config::* field) {
  if (config.*field == T(0)) config.*field = DefaultConfig().*field;
}

Duration ProgressInterval(Duration given, std::vector<LogLine>* lines) {
  if (given <= Duration::zero()) return DefaultConfig().watch_progress_notify_interval;
  if (given >= kMinProgressInterval) return given;
  lines->push_back({log::Level::kWarn,
                    "adjusting watch progress notify interval to minimum period",
                    {{"min-watch-progress-notify-interval", "100ms"}}});
  return kMinProgressInterval;
}

// Returns the larger of the read and write timeouts, but at least the default.
Duration RaftTimeout(const FlagValues& values, std::vector<LogLine>* lines) {
  Duration longest = DefaultConfig().raft_timeout;
  for (const Duration* given : {&values.raft_read_timeout, &values.raft_write_timeout}) {
    longest = std::max(longest, *given);
    if (*given >= DefaultConfig().raft_timeout) continue;
    const std::string_view flag = values.FlagOf(given).name;
    lines->push_back({log::Level::kInfo, StrCat(flag, " increased to minimum value: 5s"), {}});
  }
  return std::min(longest, kLongestWait);
}

Duration TokenTtl(uint64_t seconds) {
  constexpr uint64_t kMax = kLongestWait / std::chrono::seconds(1);
  if (seconds == 0) return DefaultConfig().auth_token_ttl;
  return std::chrono::seconds(std::min(seconds, kMax));
}

int BcryptCost(uint64_t given, std::vector<LogLine>* lines) {
  if (given >= server::kBcryptCostMin && given <= server::kBcryptCostMax)
    return static_cast<int>(given);
  const int cost = DefaultConfig().bcrypt_cost;
  lines->push_back(
      {log::Level::kWarn,
       "use default bcrypt cost instead of the invalid given cost",
       {{"default-cost", std::to_string(cost)}, {"given-cost", std::to_string(given)}}});
  return cost;
}

// Mirrors the adjustments of etcd's gRPC library: its own defaults apply unless both the interval
// and the timeout are positive, and it pings at most once a second.
void ResolveKeepalive(server::Config& config) {
  Duration& min_time = config.grpc_keepalive_min_time;
  Duration& interval = config.grpc_keepalive_interval;
  Duration& timeout = config.grpc_keepalive_timeout;
  if (min_time <= Duration::zero()) min_time = kGrpcMinTime;
  if (interval <= Duration::zero() || timeout <= Duration::zero()) {
    interval = DefaultConfig().grpc_keepalive_interval;
    timeout = DefaultConfig().grpc_keepalive_timeout;
  }
  interval = std::max(interval, kGrpcMinInterval);
}

void ResolveLimits(const FlagValues& values, server::Config& config) {
  ZeroMeansDefault(config, &server::Config::snapshot_count);
  ZeroMeansDefault(config, &server::Config::snapshot_catchup_entries);
  ZeroMeansDefault(config, &server::Config::warning_unary_request_duration);
  config.max_request_bytes = std::min(config.max_request_bytes, kRequestBytesCeiling);
  if (config.max_concurrent_streams == kUnlimitedStreams) config.max_concurrent_streams = 0;
  config.bootstrap_defrag_threshold_bytes = Megabytes(values.bootstrap_defrag_megabytes);
  // Negative values select the default, as 0 does.
  config.compaction_batch_limit =
      static_cast<size_t>(std::max<int64_t>(values.compaction_batch_limit, 0));
  config.compaction_sleep_interval = std::max(config.compaction_sleep_interval, Duration::zero());
  server::LogBounds& log = config.log_bounds;
  log.memory_bytes = config.MemoryFor(log.memory_bytes, 8);
  log.snapshot_bytes = config.MemoryFor(log.snapshot_bytes, 8);
  log.uncommitted_bytes = config.MemoryFor(log.uncommitted_bytes, 8);
  log.inflight_bytes = config.MemoryFor(log.inflight_bytes, 16);
}

void ResolveConfig(const FlagValues& values, server::Config& config, std::vector<LogLine>* lines) {
  if (IsFound(values)) config.initial_cluster.clear();
  config.external_bootstrap = values.join.enabled;
  config.has_explicit_peer_urls = values.FlagOf(&values.config.initial_advertise_peer_urls).is_set;
  config.heartbeat_interval_ms = static_cast<uint32_t>(values.heartbeat_interval_ms);
  config.election_timeout_ms = static_cast<uint32_t>(values.election_timeout_ms);
  config.raft_timeout = RaftTimeout(values, lines);
  config.watch_progress_notify_interval =
      ProgressInterval(config.watch_progress_notify_interval, lines);
  config.auth_token_ttl = TokenTtl(values.auth_token_ttl_seconds);
  config.bcrypt_cost = BcryptCost(values.bcrypt_cost, lines);
  config.extensive_metrics = values.metrics == kExtensiveMetrics;
  config.tracing.sampled_per_million = static_cast<uint32_t>(values.tracing_sampling_rate);
  config.log_level = LogLevel(values);
  config.log_outputs = LogOutputs(values);
  ResolveLimits(values, config);
  ResolveKeepalive(config);
  SetFeatureGates(values.feature_gates, &config);
  if (config.lease_checkpoint && !config.lease_checkpoint_persist) {
    lines->push_back({log::Level::kWarn,
                      "Detected that checkpointing is enabled without persistence. Consider "
                      "enabling feature gate LeaseCheckpointPersist",
                      {}});
  }
  if (config.name == DefaultConfig().name) {
    lines->push_back({log::Level::kWarn,
                      "it isn't recommended to use default name, please set a value for --name. "
                      "Each member of a cluster needs a unique name",
                      {{"name", config.name}}});
  }
}

void ResolveTls(Settings& settings) {
  tls::Options& client = settings.config.client_tls;
  tls::Options& peer = settings.config.peer_tls;
  for (tls::Options* port : {&client, &peer}) {
    port->min_version = TlsVersion(settings.tls_min_version)->value_or(port->min_version);
    port->max_version = TlsVersion(settings.tls_max_version)->value_or(port->max_version);
  }
  client.alpn = {"h2"};
  peer.cipher_suites = client.cipher_suites;  // One flag applies to both ports.
  peer.verify_client_san = !settings.peer_skip_client_san_verification;
}

void ResolveDiscovery(dial::Options& service, std::vector<LogLine>* lines) {
  for (const auto time : {&dial::Options::dial_timeout, &dial::Options::request_timeout,
                          &dial::Options::keepalive_time, &dial::Options::keepalive_timeout}) {
    if (service.*time <= Duration::zero()) service.*time = Defaults().discovery.service.*time;
  }
  const size_t colon = service.user.find(':');
  if (service.password.empty() && colon != std::string::npos) {
    service.password = service.user.substr(colon + 1);
    service.user.resize(colon);
  }
  if (!service.endpoints.empty() && service.user.empty() != service.password.empty()) {
    lines->push_back({log::Level::kWarn,
                      "connecting to the discovery service without authentication: "
                      "--discovery-user and --discovery-password must be set together",
                      {}});
  }
}

// Returns true if `advertised` is just the default URL and the first listen URL is on 0.0.0.0.
bool WantsDefaultHost(const std::vector<std::string>& advertised, const std::string& initial,
                      const std::vector<std::string>& listening) {
  if (advertised != std::vector<std::string>{initial} || listening.empty()) return false;
  const StatusOr<Url> url = ParseUrl(listening.front());
  const StatusOr<HostPort> address = SplitHostPort(url.ok() ? url->host : "");
  return address.ok() && address->host == "0.0.0.0";
}

void UseHost(const std::string& host, const std::string& listening, std::string* advertised) {
  *advertised = ParseUrl(*advertised)->scheme + "://" + host + ":" +
                SplitHostPort(ParseUrl(listening)->host)->port;
}

// Chooses the source address for connections to peers.
void FindMemberLocalAddress(server::Config* config, std::vector<LogLine>* lines) {
  const auto& urls = config->initial_advertise_peer_urls;
  lines->push_back({log::Level::kInfo,
                    "searching for a suitable member local address in AdvertisePeerURLs",
                    {{"advertise-peer-urls", urls}}});
  config->member_local_address = FirstRoutableHost(urls);
  if (config->member_local_address.empty()) {
    lines->push_back(
        {log::Level::kWarn,
         "unable to set a member local address due to lack of suitable local addresses",
         {{"advertise-peer-urls", urls}}});
    return;
  }
  lines->push_back({log::Level::kInfo,
                    "setting member local address",
                    {{"LocalAddr", config->member_local_address}}});
}

}  // namespace

bool IsFound(const FlagValues& values) {
  return !values.FlagOf(&values.config.initial_cluster).is_set &&
         (values.FlagOf(&values.discovery.service.endpoints).is_set ||
          !values.discovery.domain.empty() || !values.discovery.service_suffix.empty());
}

StatusOr<std::optional<tls::Version>> TlsVersion(const std::string& text) {
  if (text.empty()) return std::optional<tls::Version>();
  if (text == "TLS1.2") return std::optional(tls::Version::kTls12);
  if (text == "TLS1.3") return std::optional(tls::Version::kTls13);
  return absl::InvalidArgumentError("unexpected TLS version " + GoQuote(text) +
                                    " (must be one of: TLS1.2, TLS1.3)");
}

Settings Resolve(const FlagValues& values, std::vector<LogLine>* lines) {
  WarnOfFlags(values, lines);
  Settings settings = values;
  CapDurations(settings);
  ResolveConfig(values, settings.config, lines);
  ResolveTls(settings);
  ResolveDiscovery(settings.discovery.service, lines);
  ResolveBackup(settings);
  // --expect-rollback=false also overrides the delay that the image for kubeadm sets by default.
  if (values.FlagOf(&values.expect_rollback).is_set) {
    settings.delay_version_upgrade = values.expect_rollback;
  }
  settings.prefix_quotas = {
      .exact = *ParsePrefixQuotas(values.prefix_quota),
      .each = *ParseChildQuotas(values.prefix_quota_each, values.config.quota_backend_bytes)};
  for (const prefix_quota::Quota& quota : settings.prefix_quotas.exact) {
    settings.config.counted_prefixes.push_back(quota.prefix);
  }
  return settings;
}

// The order matters, because the initial cluster is built from the advertised peer URLs.
void DeriveDefaults(const std::string& default_host, server::Config* config,
                    std::vector<LogLine>* lines) {
  const server::Config& defaults = DefaultConfig();
  bool used = false;
  auto& peers = config->initial_advertise_peer_urls;
  auto& clients = config->advertise_client_urls;
  if (!default_host.empty() &&
      WantsDefaultHost(peers, defaults.initial_advertise_peer_urls[0], config->listen_peer_urls)) {
    UseHost(default_host, config->listen_peer_urls[0], &peers[0]);
    config->has_explicit_peer_urls = false;
    used = true;
  }
  if (config->name != defaults.name && config->initial_cluster == defaults.initial_cluster) {
    config->initial_cluster.clear();
    for (const std::string& url : peers) {
      if (!config->initial_cluster.empty()) config->initial_cluster += ",";
      config->initial_cluster += config->name + "=" + url;
    }
  }
  if (!default_host.empty() &&
      WantsDefaultHost(clients, defaults.advertise_client_urls[0], config->listen_client_urls)) {
    UseHost(default_host, config->listen_client_urls[0], &clients[0]);
    used = true;
  }
  if (used) {
    lines->push_back(
        {log::Level::kInfo, "detected default host for advertise", {{"host", default_host}}});
  }
  const auto gate =
      std::ranges::find(config->features, "SetMemberLocalAddr", &server::Feature::name);
  if (gate != config->features.end() && gate->enabled) FindMemberLocalAddress(config, lines);
  if (config->data_dir.empty()) {
    config->data_dir = config->name + ".etcd";
    lines->push_back({log::Level::kWarn,
                      "'data-dir' was empty; using default",
                      {{"data-dir", config->data_dir}}});
  }
}

}  // namespace kvorum::flags
