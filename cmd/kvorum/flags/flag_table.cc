#include "cmd/kvorum/flags/flag_table.h"

namespace kvorum::flags {
namespace {

// The sections of --help.
constexpr std::string_view kMember = "Member";
constexpr std::string_view kClustering = "Clustering";
constexpr std::string_view kBackup = "Continuous backup";
constexpr std::string_view kSecurity = "Security";
constexpr std::string_view kAuth = "Auth";
constexpr std::string_view kMonitoring = "Profiling and monitoring";
constexpr std::string_view kLogging = "Logging";
constexpr std::string_view kAudit = "Audit log";
constexpr std::string_view kTracing = "Distributed tracing";
constexpr std::string_view kFeatures = "Features";
constexpr std::string_view kUnsafe = "Unsafe";
constexpr std::string_view kHidden = "";

// The sections of the configuration file.
constexpr std::string_view kClientTls = "client-transport-security";
constexpr std::string_view kPeerTls = "peer-transport-security";
constexpr std::string_view kSocket = "socket-options";
constexpr std::string_view kDiscovery = "discovery-config";
constexpr std::string_view kDiscoveryClient = "discovery-config.client";
constexpr std::string_view kDiscoveryTls = "discovery-config.client.secure";
constexpr std::string_view kDiscoveryUser = "discovery-config.client.auth";
constexpr std::nullopt_t kNoKey = std::nullopt;

// A setting that has a key in the configuration file, but no flag.
FlagDefinition KeyOnly(std::string_view section, std::string_view key, const Field& field) {
  return {kHidden, "", field, "", {.key = ConfigKey{section, key}}};
}

// A flag of an early etcd release, which etcd still accepts and ignores.
FlagDefinition Obsolete(std::string_view name) {
  return {kHidden, name, Discarded(KeyType::kBoolean), "", {.key = kNoKey}};
}

}  // namespace

const Settings& Defaults() {
  static const Settings* const defaults = new Settings();
  return *defaults;
}

std::vector<FlagDefinition> FlagTable(Settings& settings) {
  server::Config& config = settings.config;
  tls::Options& client = config.client_tls;
  tls::Options& peer = config.peer_tls;
  server::discovery::Options& discovery = settings.discovery;
  backup::Options& backup = settings.backup;
  audit::Options& audit = settings.audit;
  // The formatter would put each column of a row with traits on a line of its own.
  // clang-format off
  return {
      {kMember, "name", &config.name, "Name of this member. It must be unique in the cluster.",
       {.names_directory = true}},
      {kMember, "data-dir", &config.data_dir,
       "Path of the data directory. If empty, <name>.etcd is used.",
       {.names_directory = true}},
      {kMember, "wal-dir", &config.wal_dir,
       "Path of a dedicated write-ahead log (WAL) directory. If empty, the WAL is in the data "
       "directory.",
       {.names_directory = true}},
      {kMember, "snapshot-count", &config.snapshot_count,
       "Number of applied entries between two Raft snapshots."},
      {kMember, "snapshot-catchup-entries", &config.snapshot_catchup_entries,
       "Number of entries retained before a snapshot, so that slow followers can catch up.",
       {.was_experimental = true}},
      {kMember, "snapshot-send-rate", Bytes(&config.snapshot_send_rate),
       "kvorum only: bytes per second, such as 50MiB, of all snapshots that this member sends to "
       "other members; 0 is unlimited."},
      {kMember, "snapshot-send-format", Choice(&config.snapshot_send_format, "auto|bbolt"),
       "kvorum only: format of the snapshots that this member sends; auto sends the backend's "
       "files to members that accept them, and bbolt always sends etcd's format."},
      {kMember, "heartbeat-interval", Milliseconds(&settings.heartbeat_interval_ms),
       "Interval between heartbeats, in milliseconds; at most a fifth of --election-timeout."},
      {kMember, "election-timeout", Milliseconds(&settings.election_timeout_ms),
       "Milliseconds without a heartbeat before a follower starts an election; at most 50000."},
      {kMember, "initial-election-tick-advance", &config.initial_election_tick_advance,
       "Shorten the election timeout at startup, so that the first election starts sooner."},
      {kMember, "listen-peer-urls", Urls(&config.listen_peer_urls),
       "Comma-separated URLs to listen on for peer traffic."},
      {kMember, "listen-client-urls", Urls(&config.listen_client_urls),
       "Comma-separated URLs to listen on for client traffic."},
      {kMember, "listen-client-http-urls", Urls(&config.listen_client_http_urls),
       "URLs to listen on for HTTP clients. If set, --listen-client-urls serves only gRPC."},
      {kMember, "max-snapshots", &config.max_snapshots,
       "Deprecated. Maximum number of snapshot files to retain; 0 is unlimited."},
      {kMember, "max-wals", &config.max_wals,
       "Maximum number of WAL files to retain once they are obsolete; 0 is unlimited."},
      {kMember, "memory-mlock", &config.memory_mlock,
       "Lock the server's memory to prevent swapping. Requires LimitMEMLOCK=infinity.",
       {.was_experimental = true}},
      {kMember, "memory-limit-bytes", Bytes(&config.memory_limit_bytes),
       "kvorum only: memory limit, such as 2GiB, near which requests are rejected; 0 is unlimited. "
       "If unset, it is 95% of the cgroup's memory limit.",
       {.protects = true}},
      {kMember, "apply-after-local-sync", &config.apply_after_local_sync,
       "kvorum only: apply a committed write only after this member has synced it too."},
      {kMember, "snap-db-on-stop", &config.snap_db_on_stop,
       "kvorum only: write member/snap/db at shutdown, so that etcd can use the data directory."},
      {kMember, "keep-snap-db", &config.keep_snap_db,
       "kvorum only: maintain member/snap/db at every cluster version, for programs that read it."},
      {kMember, "expect-rollback", &settings.expect_rollback,
       "kvorum only: refuse a copy of member/ from before any restart. If this flag is given, its "
       "value also applies to --delay-version-upgrade."},
      {kMember, "delay-version-upgrade", &settings.delay_version_upgrade,
       "kvorum only: keep cluster version 3.6 for an hour after a conversion, so that etcd 3.6 can "
       "return. The image for kubeadm enables it.",
       {.image_default = true}},
      {kMember, "quota-backend-bytes", SignedBytes(&config.quota_backend_bytes),
       "Database size, such as 8GiB, that raises the NOSPACE alarm; 0 means 2 GiB, negative is "
       "unlimited."},
      {kMember, "prefix-quota", QuotaText(&settings.prefix_quota),
       "kvorum only: limits on the live data under key prefixes, such as /a/=500MB,/b/=1GiB.",
       {.protects = true, .multiline = true}},
      {kMember, "prefix-quota-each", QuotaText(&settings.prefix_quota_each),
       "kvorum only: limits on the live data of each child of a prefix, as a size or a share of "
       "the quota, such as /registry/=40%.",
       {.protects = true, .multiline = true}},
      {kMember, "auto-maintenance", &config.reclaims_space,
       "kvorum only: defragment automatically, and clear the NOSPACE alarm once there is space. "
       "The image for kubeadm enables it.",
       {.image_default = true}},
      {kMember, "backend-bbolt-freelist-type", &settings.bbolt_freelist_type,
       "Freelist type of etcd's bbolt file. kvorum accepts it for compatibility and ignores it."},
      {kMember, "backend-batch-interval", &settings.backend_batch_interval,
       "Maximum time before etcd commits a bbolt transaction.",
       {.warn_if_changed = true}},
      {kMember, "backend-batch-limit", &settings.backend_batch_limit,
       "Maximum number of operations before etcd commits a bbolt transaction.",
       {.warn_if_changed = true}},
      {kMember, "max-txn-ops", &config.max_txn_ops,
       "Maximum number of operations in a transaction."},
      {kMember, "max-request-bytes", Bytes(&config.max_request_bytes),
       "Maximum size of a client request, such as 4MiB."},
      {kMember, "max-concurrent-streams", StrictUint32(&config.max_concurrent_streams),
       "Maximum number of concurrent streams (requests) on one client connection.",
       {.etcd_default = "4294967295"}},
      {kMember, "grpc-keepalive-min-time", &config.grpc_keepalive_min_time,
       "Minimum interval that a client must leave between pings. Not enforced with TLS on a port "
       "that also serves HTTP."},
      {kMember, "grpc-keepalive-interval", &config.grpc_keepalive_interval,
       "Interval between the server's pings on an idle connection; 0 disables them."},
      {kMember, "grpc-keepalive-timeout", &config.grpc_keepalive_timeout,
       "Time to wait for the response to a ping before closing the connection."},
      {kMember, "socket-reuse-port", &config.socket_reuse_port,
       "Set SO_REUSEPORT on listening sockets.",
       {.key = ConfigKey{kSocket, "reuse-port"}}},
      {kMember, "socket-reuse-address", &settings.socket_reuse_address,
       "Set SO_REUSEADDR on listening sockets. kvorum always sets it.",
       {.key = ConfigKey{kSocket, "reuse-address"}}},
      {kMember, "enable-grpc-gateway", &config.enable_grpc_gateway, "Serve the JSON gateway."},
      {kMember, "raft-read-timeout", &settings.raft_read_timeout,
       "Idle timeout of peer connections. The larger of this and --raft-write-timeout applies.",
       {.key = kNoKey}},
      {kMember, "raft-write-timeout", &settings.raft_write_timeout,
       "Write timeout of peer connections. This and --raft-read-timeout are at least 5s.",
       {.key = kNoKey}},
      {kMember, "feature-gates", FeatureGates(&settings.feature_gates),
       "Comma-separated name=true|false pairs that enable or disable experimental features."},

      {kClustering, "initial-advertise-peer-urls", Urls(&config.initial_advertise_peer_urls),
       "Peer URLs of this member to advertise to the cluster at bootstrap. Later starts use them "
       "to detect an outdated peer URL."},
      {kClustering, "initial-cluster", CommaText(&config.initial_cluster),
       "All members of the cluster at bootstrap, as name=url,name=url,...",
       {.unset_in_file = Defaults().config.initial_cluster, .multiline = true}},
      {kClustering, "initial-cluster-state", Choice(&config.initial_cluster_state, "new|existing"),
       "'new' to bootstrap a cluster, or 'existing' to join a running one.",
       {.unset_in_file = ""}},
      {kClustering, "initial-cluster-token", &config.initial_cluster_token,
       "Token that gives a new cluster a unique ID, even if it reuses another cluster's URLs."},
      {kClustering, "use-proxy-environment", &settings.use_proxy_environment,
       "kvorum only: connect to peers and to S3 through the proxy in HTTP_PROXY or HTTPS_PROXY, "
       "unless NO_PROXY excludes them. etcd always does that for peers."},
      {kClustering, "cluster-exists", &config.cluster_exists,
       "kvorum only: never create a cluster, not even from a backup. A member without data may "
       "only join one. Set it after the first start, in case a volume is not mounted.",
       {.protects = true}},
      {kClustering, "auto-join", &settings.join.enabled,
       "kvorum only: bootstrap, join or rejoin the cluster without 'member add'. Ignores "
       "--initial-cluster-state, except with --backup-bootstrap=restore; see --cluster-exists."},
      {kClustering, "auto-join-bootstrap", &settings.join.bootstrap,
       "kvorum only: let --auto-join create a cluster from a list of only one member."},
      {kClustering, "auto-join-expect", &settings.join.expect,
       "kvorum only: number of members of a new cluster. --auto-join requires it with "
       "--discovery-srv."},
      {kClustering, "auto-join-insecure", &settings.join.insecure,
       "kvorum only: allow --auto-join without peer mTLS. Anyone who reaches the peer port can "
       "then join."},
      {kClustering, "auto-join-size", &settings.join.size,
       "kvorum only: number of voters, at least 3, beyond which newcomers wait as spares; 0 is "
       "unlimited."},
      {kClustering, "auto-join-replace-after", &settings.join.replace_after,
       "kvorum only: let a newcomer replace a voter that has been unreachable for this long; 0 "
       "disables it. Requires --auto-join-size."},
      {kClustering, "leader-priority", StrictUint32(&settings.leadership.priority),
       "kvorum only: the healthy voter with the highest priority receives the leadership. A member "
       "with 0 leads only while no other can."},
      {kClustering, "advertise-client-urls", Urls(&config.advertise_client_urls),
       "Client URLs of this member to advertise to clients."},
      {kClustering, "discovery-token", &discovery.token,
       "Token under which the members of a new cluster register with the discovery service.",
       {.key = ConfigKey{kDiscovery, "token"}}},
      {kClustering, "discovery-endpoints", UniqueStrings(&discovery.service.endpoints),
       "Client URLs of the discovery service, which is another kvorum or etcd cluster.",
       {.key = ConfigKey{kDiscoveryClient, "endpoints"}}},
      {kClustering, "discovery-dial-timeout", &discovery.service.dial_timeout,
       "Timeout for connecting to the discovery service.",
       {.key = ConfigKey{kDiscoveryClient, "dial-timeout"}}},
      {kClustering, "discovery-request-timeout", &discovery.service.request_timeout,
       "Timeout for a request to the discovery service, excluding the time to connect.",
       {.key = ConfigKey{kDiscoveryClient, "request-timeout"}}},
      {kClustering, "discovery-keepalive-time", &discovery.service.keepalive_time,
       "Idle time before the discovery service is pinged; at least 10s is used.",
       {.key = ConfigKey{kDiscoveryClient, "keepalive-time"}}},
      {kClustering, "discovery-keepalive-timeout", &discovery.service.keepalive_timeout,
       "Time to wait for the discovery service's response to a ping.",
       {.key = ConfigKey{kDiscoveryClient, "keepalive-timeout"}}},
      {kClustering, "discovery-insecure-transport", &discovery.service.insecure_transport,
       "Connect to the discovery service without TLS, unless an https URL or a TLS flag is given.",
       {.key = ConfigKey{kDiscoveryTls, "insecure-transport"}}},
      {kClustering, "discovery-insecure-skip-tls-verify", &discovery.service.skip_verification,
       "Do not verify the discovery service's certificate. For tests only.",
       {.key = ConfigKey{kDiscoveryTls, "insecure-skip-tls-verify"}}},
      {kClustering, "discovery-cert", &discovery.service.cert_file,
       "Client certificate for the discovery service.",
       {.key = ConfigKey{kDiscoveryTls, "cert"}}},
      {kClustering, "discovery-key", &discovery.service.key_file,
       "Private key of --discovery-cert.",
       {.key = ConfigKey{kDiscoveryTls, "key"}}},
      {kClustering, "discovery-cacert", &discovery.service.trusted_ca_file,
       "CA bundle that verifies the discovery service's certificate.",
       {.key = ConfigKey{kDiscoveryTls, "cacert"}}},
      {kClustering, "discovery-user", &discovery.service.user,
       "User name, or user:password, for the discovery service.",
       {.key = ConfigKey{kDiscoveryUser, "username"}, .secret = Secret::kAfterColon}},
      {kClustering, "discovery-password", &discovery.service.password,
       "Password for the discovery service. Prefer the environment variable, which is not visible "
       "in ps.",
       {.key = ConfigKey{kDiscoveryUser, "password"}, .secret = Secret::kAll}},
      {kClustering, "discovery-fallback", Choice(&settings.discovery_fallback, "exit|proxy"),
       "Behavior of etcd 3.5 when v2 discovery fails.",
       {.key = kNoKey, .warn_if_changed = true}},
      {kClustering, "discovery-srv", &discovery.domain,
       "DNS domain whose SRV records list the members of a new cluster."},
      {kClustering, "discovery-srv-name", &discovery.service_suffix,
       "Suffix of the service name in the SRV lookup."},
      {kClustering, "strict-reconfig-check", &config.strict_reconfig_check,
       "Reject membership changes that would cause quorum loss."},
      {kClustering, "pre-vote", &config.pre_vote,
       "Enable Raft PreVote, which keeps a rejoining member from disrupting the leader."},
      {kClustering, "auto-compaction-retention", &config.auto_compaction_retention,
       "History that auto-compaction keeps: hours, a duration such as 30m, or revisions; 0 "
       "disables it."},
      {kClustering, "auto-compaction-mode", &config.auto_compaction_mode,
       "Unit of --auto-compaction-retention: 'periodic' for time, or 'revision' for revisions."},
      {kClustering, "v2-deprecation", Choices(&settings.v2_deprecation,
       "write-only|write-only-skip-check|write-only-drop-data|gone"),
       "Deprecated. Phase of etcd's v2 store removal; kvorum has no v2 store."},

      {kBackup, "backup-url", &backup.url,
       "kvorum only: back up continuously to file:///DIR or s3://BUCKET/PREFIX. Use the same URL "
       "on all members.",
       {.protects = true, .secret = Secret::kUrlCredentials}},
      {kBackup, "backup-key-file", &backup.key_file,
       "kvorum only: file with the keys that encrypt the backup. If empty, it is not encrypted.",
       {.protects = true}},
      {kBackup, "backup-retired-keys", CommaText(&settings.backup_retired_keys),
       "kvorum only: comma-separated IDs of keys that the backup may continue without. Required to "
       "turn encryption off or to replace a lost key.",
       {.multiline = true}},
      {kBackup, "backup-retention", &backup.schedule.retention,
       "kvorum only: how far back the backup can be restored; 0 keeps everything."},
      {kBackup, "backup-restore-points", &backup.restore_points,
       "kvorum only: numbers of snapshots to keep beyond --backup-retention, such as "
       "daily=7,weekly=4,monthly=12. If empty, none is taken or deleted."},
      {kBackup, "backup-base-interval", &backup.schedule.base_interval,
       "kvorum only: maximum interval between base snapshots while there are writes."},
      {kBackup, "backup-bootstrap", Choice(&settings.backup_bootstrap, "refuse|restore|empty"),
       "kvorum only: what --auto-join does if it would create a cluster and a backup exists: "
       "'refuse' waits, 'restore' restores the backup, and 'empty' starts without data."},
      {kBackup, "backup-restore-timeline", &backup.bootstrap.timeline,
       "kvorum only: timeline for --backup-bootstrap=restore, or 'latest'. Required if the backup "
       "has several."},
      {kBackup, "backup-restore-revision", &backup.bootstrap.revision,
       "kvorum only: revision for --backup-bootstrap=restore; 0 is the end of the timeline."},
      {kBackup, "backup-restore-bump-revision", &backup.bootstrap.bump_revision,
       "kvorum only: amount by which --backup-bootstrap=restore raises the revision. Earlier "
       "revisions are marked as compacted. With 0, the revisions of lost writes are used again."},

      {kSecurity, "cert-file", &client.cert_file,
       "TLS certificate of the client port, in PEM format.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "key-file", &client.key_file, "Private key of --cert-file.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "client-cert-file", &client.client_cert_file,
       "Client certificate for the server's own requests to the client port.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "client-key-file", &client.client_key_file, "Private key of --client-cert-file.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "client-cert-auth", &client.client_cert_auth,
       "Require a client certificate signed by the trusted CA.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "client-crl-file", &client.crl_file,
       "Certificate revocation list (CRL) for client certificates, in DER format.",
       {.key = kNoKey}},
      {kSecurity, "client-cert-allowed-hostname", &client.allowed_hostnames,
       "Comma-separated host names, one of which a client certificate must contain.",
       {.key = ConfigKey{kClientTls, "allowed-hostname"}}},
      {kSecurity, "trusted-ca-file", &client.trusted_ca_file,
       "CA bundle that verifies client certificates. If set, clients must present one.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "auto-tls", &config.client_auto_tls,
       "Generate a self-signed certificate for the client port.",
       {.key = ConfigKey{kClientTls}}},
      {kSecurity, "peer-cert-file", &peer.cert_file,
       "TLS certificate of the peer port, in PEM format.",
       {.key = ConfigKey{kPeerTls, "cert-file"}}},
      {kSecurity, "peer-key-file", &peer.key_file, "Private key of --peer-cert-file.",
       {.key = ConfigKey{kPeerTls, "key-file"}}},
      {kSecurity, "peer-client-cert-file", &peer.client_cert_file,
       "Client certificate for connections to peers. If empty, --peer-cert-file is used.",
       {.key = ConfigKey{kPeerTls, "client-cert-file"}}},
      {kSecurity, "peer-client-key-file", &peer.client_key_file,
       "Private key of --peer-client-cert-file.",
       {.key = ConfigKey{kPeerTls, "client-key-file"}}},
      {kSecurity, "peer-client-cert-auth", &peer.client_cert_auth,
       "Require a peer certificate signed by the trusted peer CA.",
       {.key = ConfigKey{kPeerTls, "client-cert-auth"}}},
      {kSecurity, "peer-trusted-ca-file", &peer.trusted_ca_file,
       "CA bundle that verifies peer certificates. If set, peers must present one.",
       {.key = ConfigKey{kPeerTls, "trusted-ca-file"}}},
      {kSecurity, "peer-cert-allowed-cn", Names(&peer.allowed_cns),
       "Comma-separated common names (CN), one of which a peer certificate must have.",
       {.key = ConfigKey{kPeerTls, "allowed-cn"}}},
      {kSecurity, "peer-cert-allowed-hostname", &peer.allowed_hostnames,
       "Comma-separated host names, one of which a peer certificate must contain.",
       {.key = ConfigKey{kPeerTls, "allowed-hostname"}}},
      {kSecurity, "peer-auto-tls", &config.peer_auto_tls,
       "Generate a self-signed certificate for the peer port.",
       {.key = ConfigKey{kPeerTls, "auto-tls"}}},
      {kSecurity, "peer-crl-file", &peer.crl_file,
       "Certificate revocation list (CRL) for peer certificates, in DER format.",
       {.key = kNoKey}},
      {kSecurity, "peer-skip-client-san-verification", &settings.peer_skip_client_san_verification,
       "Do not check a peer's source address against the SANs of its certificate.",
       {.key = ConfigKey{kPeerTls, "skip-client-san-verification"}, .was_experimental = true}},
      {kSecurity, "self-signed-cert-validity", &config.self_signed_cert_validity_years,
       "Validity of the certificates that --auto-tls and --peer-auto-tls generate, in years.",
       {.unset_in_file = "0"}},
      {kSecurity, "cipher-suites", &client.cipher_suites,
       "Comma-separated TLS 1.2 cipher suites to allow, by their Go names."},
      {kSecurity, "tls-min-version", &settings.tls_min_version,
       "Minimum TLS version: TLS1.2 or TLS1.3."},
      {kSecurity, "tls-max-version", &settings.tls_max_version,
       "Maximum TLS version: TLS1.2 or TLS1.3. If empty, the highest supported version is used."},
      {kSecurity, "cors", CorsOrigins(&config.cors),
       "Comma-separated origins (scheme://host:port) of foreign web pages that may call the client "
       "port, or * for all. Unlike etcd, kvorum refuses requests from other origins."},
      {kSecurity, "host-whitelist", UniqueStrings(&config.host_whitelist, KeyType::kCommaText),
       "Comma-separated host names allowed in the Host header of HTTP requests."},

      {kAuth, "auth-token", &config.auth_token,
       "Type of authentication token: 'simple', or "
       "jwt,sign-method=...,priv-key=...,pub-key=...,ttl=..."},
      {kAuth, "bcrypt-cost", &settings.bcrypt_cost,
       "Cost of bcrypt password hashes, from 4 to 31. Each step doubles the hashing time."},
      {kAuth, "auth-token-ttl", Seconds(&settings.auth_token_ttl_seconds),
       "Lifetime of a simple token after its last use, in seconds."},

      {kMonitoring, "enable-console", &settings.console,
       "kvorum only: serve the web console on the client port, at /ui/. Requires the JSON "
       "gateway."},
      {kMonitoring, "enable-pprof", &settings.profiles,
       "Serve CPU profiles on the client port, at /debug/pprof/profile."},
      {kMonitoring, "metrics", &settings.metrics,
       "Level of detail of the metrics: 'basic', or 'extensive' to add gRPC latency histograms."},
      {kMonitoring, "listen-metrics-urls", Urls(&config.listen_metrics_urls),
       "Additional URLs to listen on for /metrics and health checks."},
      {kMonitoring, "warning-unary-request-duration", &config.warning_unary_request_duration,
       "Log a warning for unary requests that take longer than this; 0 means 300ms.",
       {.was_experimental = true}},
      {kMonitoring, "warning-apply-duration", &config.warning_apply_duration,
       "Log a warning for requests that take longer than this to apply.",
       {.was_experimental = true}},

      {kLogging, "logger", &config.logger,
       "Logger type. Only 'zap' (structured logging) is supported."},
      {kLogging, "log-outputs", UniqueStrings(&config.log_outputs),
       "Comma-separated log outputs: 'stderr', 'stdout', 'systemd/journal' or files. 'default' is "
       "stderr."},
      {kLogging, "log-level", &config.log_level,
       "Minimum log level: debug, info, warn, error, dpanic, panic or fatal."},
      {kLogging, "log-format", &settings.log_format, "Log format: 'json' or 'console'."},
      {kLogging, "enable-log-rotation", &settings.log_rotation,
       "Rotate the log file when it is full. --log-outputs must name exactly one file."},
      {kLogging, "log-rotation-config-json", &settings.log_rotation_json,
       "Log rotation settings: maxsize in megabytes, maxage in days, and maxbackups in files.",
       {.multiline = true}},

      {kAudit, "audit-log", &audit.path,
       "kvorum only: file, or /dev/stdout, that records changes, backups and denied requests as "
       "JSON lines. Set it on all members.",
       {.protects = true}},
      {kAudit, "audit-log-strict", &audit.strict,
       "kvorum only: sync a record of each change before proposing it, and reject the request if "
       "that fails.",
       {.protects = true}},
      {kAudit, "audit-log-exclude-prefixes", &audit.exclude_prefixes,
       "kvorum only: comma-separated key prefixes whose changes and reads are not recorded."},
      {kAudit, "audit-log-read-prefixes", &audit.read_prefixes,
       "kvorum only: comma-separated key prefixes whose reads and watches are recorded too.",
       {.protects = true}},
      {kAudit, "audit-log-max-bytes", Bytes(&audit.max_bytes),
       "kvorum only: size, such as 100MiB, at which the audit log is rotated; at least 64KiB."},
      {kAudit, "audit-log-max-files", &audit.max_files,
       "kvorum only: number of rotated audit log files to keep; 0 keeps all."},

      {kTracing, "enable-distributed-tracing", &config.tracing.enabled,
       "Export request traces to an OpenTelemetry collector.",
       {.was_experimental = true}},
      {kTracing, "distributed-tracing-address", &config.tracing.address,
       "Host and port of the collector, which must accept OTLP over gRPC without TLS.",
       {.was_experimental = true}},
      {kTracing, "distributed-tracing-service-name", &config.tracing.service_name,
       "Service name in the traces. Use the same name on all members.",
       {.was_experimental = true}},
      {kTracing, "distributed-tracing-instance-id", &config.tracing.instance_id,
       "Service instance ID in the traces. Use a unique ID on each member.",
       {.was_experimental = true}},
      {kTracing, "distributed-tracing-sampling-rate", &settings.tracing_sampling_rate,
       "Number of requests to trace per million, among those without a client's trace context.",
       {.was_experimental = true}},

      {kFeatures, "corrupt-check-time", &config.corrupt_check_time,
       "Interval between corruption checks, which compare the members' hashes; 0 disables them.",
       {.was_experimental = true}},
      {kFeatures, "compact-hash-check-time", &config.compact_hash_check_time,
       "Interval between comparisons of compaction hashes: with all members if the "
       "CompactHashCheck feature gate is on, and otherwise with members that have no state digest.",
       {.was_experimental = true}},
      {kFeatures, "digest-check-time", &config.digest_check_time,
       "kvorum only: interval between comparisons of the members' state digests; 0 disables them."},
      {kFeatures, "compaction-batch-limit", &settings.compaction_batch_limit,
       "Maximum number of revisions that a compaction deletes per batch; 0 or more than 4096 means "
       "4096.",
       {.was_experimental = true}},
      {kFeatures, "compaction-sleep-interval", &config.compaction_sleep_interval,
       "Pause between compaction batches; 0 pauses for as long as the last batch took.",
       {.was_experimental = true}},
      {kFeatures, "watch-progress-notify-interval", &config.watch_progress_notify_interval,
       "Interval between watch progress notifications; 0 means 10m.",
       {.etcd_default = "0s", .was_experimental = true}},
      {kFeatures, "bootstrap-defrag-threshold-megabytes", &settings.bootstrap_defrag_megabytes,
       "Defragment at startup if that frees at least this many megabytes; 0 disables it.",
       {.was_experimental = true}},
      {kFeatures, "max-learners", &config.max_learners,
       "Maximum number of learners (non-voting members) in the cluster."},
      {kFeatures, "downgrade-check-time", &config.downgrade_check_time,
       "Interval between checks for a completed downgrade; 0 disables them.",
       {.was_experimental = true}},

      {kUnsafe, "force-new-cluster", &config.force_new_cluster,
       "Start a single-member cluster from this member's data, and remove all other members. "
       "Refused while a quorum of the other voters serves."},
      {kUnsafe, "force-new-cluster-bump-revision", &config.force_new_cluster_bump_revision,
       "kvorum only: amount by which --force-new-cluster raises the revision when it removes "
       "members. Earlier revisions are marked as compacted."},
      {kUnsafe, "unsafe-no-fsync", &config.unsafe_no_fsync,
       "Disable fsync. A power cut then loses data, so use this only in tests."},

      {kHidden, "config-file", &settings.config_file, "", {.key = kNoKey}},
      {kHidden, "version", &settings.version, "", {.key = kNoKey}},
      Obsolete("cluster-active-size"), Obsolete("cluster-remove-delay"),
      Obsolete("cluster-sync-interval"), Obsolete("config"), Obsolete("force"),
      Obsolete("max-result-buffer"), Obsolete("max-retry-attempts"),
      Obsolete("peer-heartbeat-interval"), Obsolete("peer-election-timeout"),
      Obsolete("retry-interval"), Obsolete("snapshot"), Obsolete("v"), Obsolete("vv"),
      Obsolete("test.coverprofile"), Obsolete("test.outputdir"),

      KeyOnly(kClientTls, "allowed-cn", Names(&client.allowed_cns)),
      KeyOnly(kClientTls, "skip-client-san-verification", Discarded(KeyType::kBoolean)),
      KeyOnly(kDiscoveryClient, "max-request-bytes", Discarded(KeyType::kSignedBytes)),
      KeyOnly(kDiscoveryClient, "max-recv-bytes", Discarded(KeyType::kSignedBytes)),
      KeyOnly(kDiscoveryTls, "server-name", &discovery.service.server_name),
      KeyOnly(kDiscoveryUser, "token", &discovery.service.auth_token),
  };
  // clang-format on
}

}  // namespace kvorum::flags
