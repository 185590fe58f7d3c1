#include "cmd/kvorum/flags/make_config.h"

#include <algorithm>
#include <limits>

#include "base/go/go_duration.h"
#include "base/go/urls.h"
#include "cmd/kvorum/flags/default_host.h"
#include "cmd/kvorum/flags/discovery_options.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_warnings.h"
#include "cmd/kvorum/flags/log_flags.h"
#include "cmd/kvorum/flags/tls_config.h"
#include "server/auth/password.h"

namespace kvorum::flags {
namespace {

constexpr char kExtensiveMetrics[] = "extensive";
constexpr Duration kMinProgressInterval = std::chrono::milliseconds(100);
constexpr Duration kGrpcMinTime = std::chrono::minutes(5);
constexpr Duration kGrpcMinInterval = std::chrono::seconds(1);
constexpr uint64_t kUnlimitedStreams = std::numeric_limits<uint32_t>::max();

const server::Config& Defaults() {
  static const server::Config* const defaults = new server::Config();
  return *defaults;
}

// Larger values of --max-request-bytes are lowered to this. A record above 1 GiB cannot be exported
// to a snapshot, and a WAL record above 2 GiB cannot be read back.
constexpr uint64_t kRequestBytesCeiling = uint64_t{1023} << 20;

uint32_t Saturate(uint64_t value) {
  return static_cast<uint32_t>(std::min<uint64_t>(value, std::numeric_limits<uint32_t>::max()));
}

uint64_t Megabytes(uint64_t count) {
  return std::min<uint64_t>(count, std::numeric_limits<int64_t>::max() >> 20) << 20;
}

uint64_t OrDefault(uint64_t value, uint64_t fallback) { return value == 0 ? fallback : value; }

Duration DurationOf(const FlagValues& values, std::string_view flag) {
  return std::min(*ParseGoDuration(values.Text(flag)), kLongestWait);
}

Duration ProgressInterval(const FlagValues& values, std::vector<LogLine>* log_lines) {
  const Duration given = DurationOf(values, "watch-progress-notify-interval");
  if (given <= Duration::zero()) return Defaults().watch_progress_notify_interval;
  if (given >= kMinProgressInterval) return given;
  log_lines->push_back({log::Level::kWarn,
                        "adjusting watch progress notify interval to minimum period",
                        {{"min-watch-progress-notify-interval", "100ms"}}});
  return kMinProgressInterval;
}

// Returns the larger of the read and write timeouts, but at least the default.
Duration RaftTimeout(const FlagValues& values, std::vector<LogLine>* log_lines) {
  Duration longest = Defaults().raft_timeout;
  for (const std::string flag : {"raft-read-timeout", "raft-write-timeout"}) {
    const Duration given = DurationOf(values, flag);
    longest = std::max(longest, given);
    if (given >= Defaults().raft_timeout) continue;
    log_lines->push_back({log::Level::kInfo, flag + " increased to minimum value: 5s", {}});
  }
  return longest;
}

// A value of 0 selects the default.
Duration TokenTtl(const FlagValues& values) {
  constexpr uint64_t kMax = kLongestWait / std::chrono::seconds(1);
  const uint64_t seconds = values.Uint("auth-token-ttl");
  if (seconds == 0) return Defaults().auth_token_ttl;
  return std::chrono::seconds(std::min(seconds, kMax));
}

int BcryptCost(const FlagValues& values, std::vector<LogLine>* log_lines) {
  const uint64_t given = values.Uint("bcrypt-cost");
  if (given >= server::kBcryptCostMin && given <= server::kBcryptCostMax)
    return static_cast<int>(given);
  const int cost = Defaults().bcrypt_cost;
  log_lines->push_back(
      {log::Level::kWarn,
       "use default bcrypt cost instead of the invalid given cost",
       {{"default-cost", std::to_string(cost)}, {"given-cost", std::to_string(given)}}});
  return cost;
}

void SetFeatures(const std::string& gates, server::Config* config,
                 std::vector<LogLine>* log_lines) {
  config->features = AllFeatures(gates);
  config->compact_hash_check = FeatureEnabled(gates, "CompactHashCheck");
  config->fast_lease_keep_alive = FeatureEnabled(gates, "FastLeaseKeepAlive");
  config->initial_corrupt_check = FeatureEnabled(gates, "InitialCorruptCheck");
  config->lease_checkpoint = FeatureEnabled(gates, "LeaseCheckpoint");
  config->lease_checkpoint_persist = FeatureEnabled(gates, "LeaseCheckpointPersist");
  config->priority_request = FeatureEnabled(gates, "PriorityRequest");
  config->set_member_local_addr = FeatureEnabled(gates, "SetMemberLocalAddr");
  config->stop_grpc_service_on_defrag = FeatureEnabled(gates, "StopGRPCServiceOnDefrag");
  if (config->lease_checkpoint && !config->lease_checkpoint_persist) {
    log_lines->push_back({log::Level::kWarn,
                          "Detected that checkpointing is enabled without persistence. Consider "
                          "enabling feature gate LeaseCheckpointPersist",
                          {}});
  }
}

server::Tracing TracingOf(const FlagValues& values) {
  return {.enabled = values.Bool("enable-distributed-tracing"),
          .address = values.Text("distributed-tracing-address"),
          .service_name = values.Text("distributed-tracing-service-name"),
          .instance_id = values.Text("distributed-tracing-instance-id"),
          .sampled_per_million =
              static_cast<uint32_t>(values.Int("distributed-tracing-sampling-rate"))};
}

Duration UnaryWarningDuration(const FlagValues& values) {
  const Duration given = DurationOf(values, "warning-unary-request-duration");
  return given == Duration::zero() ? Defaults().warning_unary_request_duration : given;
}

// Mirrors the adjustments of etcd's gRPC library: its own defaults apply unless both the interval
// and the timeout are positive, and it pings at most once a second.
void KeepaliveTimes(const FlagValues& values, server::Config* config) {
  const Duration min_time = DurationOf(values, "grpc-keepalive-min-time");
  config->grpc_keepalive_min_time = min_time > Duration::zero() ? min_time : kGrpcMinTime;
  const Duration interval = DurationOf(values, "grpc-keepalive-interval");
  const Duration timeout = DurationOf(values, "grpc-keepalive-timeout");
  if (interval <= Duration::zero() || timeout <= Duration::zero()) return;
  config->grpc_keepalive_interval = std::max(interval, kGrpcMinInterval);
  config->grpc_keepalive_timeout = timeout;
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

server::Config MakeConfig(const FlagValues& values, std::vector<LogLine>* lines) {
  server::Config config;
  WarnOfFlags(values, lines);
  config.name = values.Text("name");
  config.data_dir = values.Text("data-dir");
  config.wal_dir = values.Text("wal-dir");
  config.listen_peer_urls = values.List("listen-peer-urls");
  config.listen_client_urls = values.List("listen-client-urls");
  config.listen_client_http_urls = values.List("listen-client-http-urls");
  config.socket_reuse_port = values.Bool("socket-reuse-port");
  config.initial_advertise_peer_urls = values.List("initial-advertise-peer-urls");
  config.advertise_client_urls = values.List("advertise-client-urls");
  config.initial_cluster = IsFound(values) ? "" : values.Text("initial-cluster");
  config.initial_cluster_state = values.Text("initial-cluster-state");
  config.initial_cluster_token = values.Text("initial-cluster-token");
  config.cluster_exists = values.Bool("cluster-exists");
  config.external_bootstrap = values.Bool("auto-join");
  config.reclaims_space = values.Bool("auto-maintenance");
  config.force_new_cluster = values.Bool("force-new-cluster");
  config.unsafe_no_fsync = values.Bool("unsafe-no-fsync");
  if (config.unsafe_no_fsync) {
    lines->push_back(
        {log::Level::kWarn,
         "--unsafe-no-fsync is set: writes are not synced to disk, so a power loss or host crash "
         "loses acknowledged writes and may leave the data directory unusable",
         {}});
  }
  config.quota_backend_bytes = values.Int("quota-backend-bytes");
  config.snapshot_count = OrDefault(values.Uint("snapshot-count"), Defaults().snapshot_count);
  config.snapshot_catchup_entries =
      OrDefault(values.Uint("snapshot-catchup-entries"), Defaults().snapshot_catchup_entries);
  config.max_snapshots = values.Uint("max-snapshots");
  config.max_wals = values.Uint("max-wals");
  config.raft_timeout = RaftTimeout(values, lines);
  config.max_txn_ops = Saturate(values.Uint("max-txn-ops"));
  config.max_request_bytes =
      Saturate(std::min(values.Uint("max-request-bytes"), kRequestBytesCeiling));
  config.enable_grpc_gateway = values.Bool("enable-grpc-gateway");
  config.heartbeat_interval_ms = Saturate(values.Uint("heartbeat-interval"));
  config.election_timeout_ms = Saturate(values.Uint("election-timeout"));
  config.bootstrap_defrag_threshold_bytes =
      Megabytes(values.Uint("bootstrap-defrag-threshold-megabytes"));
  config.strict_reconfig_check = values.Bool("strict-reconfig-check");
  config.pre_vote = values.Bool("pre-vote");
  config.initial_election_tick_advance = values.Bool("initial-election-tick-advance");
  config.max_learners = values.Int("max-learners");
  config.warning_unary_request_duration = UnaryWarningDuration(values);
  config.warning_apply_duration = DurationOf(values, "warning-apply-duration");
  config.watch_progress_notify_interval = ProgressInterval(values, lines);
  config.auto_compaction_mode = values.Text("auto-compaction-mode");
  config.auto_compaction_retention = values.Text("auto-compaction-retention");
  config.auth_token = values.Text("auth-token");
  config.auth_token_ttl = TokenTtl(values);
  config.bcrypt_cost = BcryptCost(values, lines);
  config.downgrade_check_time = DurationOf(values, "downgrade-check-time");
  config.memory_mlock = values.Bool("memory-mlock");
  config.memory_limit_bytes = values.Int("memory-limit-bytes");
  server::LogBounds& log = config.log_bounds;
  log.memory_bytes = config.MemoryFor(log.memory_bytes, 8);
  log.uncommitted_bytes = config.MemoryFor(log.uncommitted_bytes, 8);
  log.inflight_bytes = config.MemoryFor(log.inflight_bytes, 16);
  config.snap_db_on_stop = values.Bool("snap-db-on-stop");
  // Negative values select the default, as 0 does.
  config.compaction_batch_limit =
      static_cast<size_t>(std::max<int64_t>(values.Int("compaction-batch-limit"), 0));
  config.compaction_sleep_interval =
      std::max(DurationOf(values, "compaction-sleep-interval"), Duration::zero());
  config.corrupt_check_time = DurationOf(values, "corrupt-check-time");
  config.compact_hash_check_time = DurationOf(values, "compact-hash-check-time");
  config.digest_check_time = DurationOf(values, "digest-check-time");
  SetFeatures(values.Text("feature-gates"), &config, lines);
  config.listen_metrics_urls = values.List("listen-metrics-urls");
  SetTls(values, &config);
  config.cors = values.List("cors");
  config.host_whitelist = values.List("host-whitelist");
  config.extensive_metrics = values.Text("metrics") == kExtensiveMetrics;
  KeepaliveTimes(values, &config);
  const uint64_t streams = values.Uint("max-concurrent-streams");
  config.max_concurrent_streams = streams < kUnlimitedStreams ? Saturate(streams) : 0;
  config.tracing = TracingOf(values);
  config.log_level = LogLevel(values);
  config.log_outputs = LogOutputs(values);
  config.logger = values.Text("logger");
  if (config.name == Defaults().name) {
    lines->push_back({log::Level::kWarn,
                      "it isn't recommended to use default name, please set a value for --name. "
                      "Each member of a cluster needs a unique name",
                      {{"name", config.name}}});
  }
  return config;
}

// The order matters, because the initial cluster is built from the advertised peer URLs.
void DeriveDefaults(const std::string& default_host, server::Config* config,
                    std::vector<LogLine>* lines) {
  bool used = false;
  auto& peers = config->initial_advertise_peer_urls;
  auto& clients = config->advertise_client_urls;
  if (!default_host.empty() && WantsDefaultHost(peers, Defaults().initial_advertise_peer_urls[0],
                                                config->listen_peer_urls)) {
    UseHost(default_host, config->listen_peer_urls[0], &peers[0]);
    used = true;
  }
  if (config->name != Defaults().name && config->initial_cluster == Defaults().initial_cluster) {
    config->initial_cluster.clear();
    for (const std::string& url : peers) {
      if (!config->initial_cluster.empty()) config->initial_cluster += ",";
      config->initial_cluster += config->name + "=" + url;
    }
  }
  if (!default_host.empty() &&
      WantsDefaultHost(clients, Defaults().advertise_client_urls[0], config->listen_client_urls)) {
    UseHost(default_host, config->listen_client_urls[0], &clients[0]);
    used = true;
  }
  if (used) {
    lines->push_back(
        {log::Level::kInfo, "detected default host for advertise", {{"host", default_host}}});
  }
  if (config->set_member_local_addr) FindMemberLocalAddress(config, lines);
  if (config->data_dir.empty()) {
    config->data_dir = config->name + ".etcd";
    lines->push_back({log::Level::kWarn,
                      "'data-dir' was empty; using default",
                      {{"data-dir", config->data_dir}}});
  }
}

}  // namespace kvorum::flags
