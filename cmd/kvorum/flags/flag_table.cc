#include "cmd/kvorum/flags/flag_table.h"

#include <algorithm>
#include <cctype>
#include <iterator>

#include "base/check.h"

namespace kvorum::flags {
namespace {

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
// Flags in this section are omitted from --help.
constexpr std::string_view kHidden = "";

using enum Kind;
using enum Support;

constexpr FlagDefinition kFlags[] = {
    {kMember, "name", kString, "default", kUsed,
     "Name of this member. It must be unique in the cluster."},
    {kMember, "data-dir", kString, "", kUsed,
     "Path of the data directory. If empty, <name>.etcd is used."},
    {kMember, "wal-dir", kString, "", kUsed,
     "Path of a dedicated write-ahead log (WAL) directory. If empty, the WAL is in the data "
     "directory."},
    {kMember, "snapshot-count", kUint, "10000", kUsed,
     "Number of applied entries between two Raft snapshots."},
    {kMember, "snapshot-catchup-entries", kUint, "5000", kUsed,
     "Number of entries retained before a snapshot, so that slow followers can catch up."},
    {kMember, "heartbeat-interval", kUint, "100", kUsed,
     "Interval between heartbeats, in milliseconds."},
    {kMember, "election-timeout", kUint, "1000", kUsed,
     "Time without a heartbeat after which a follower starts an election, in milliseconds."},
    {kMember, "initial-election-tick-advance", kBool, "true", kUsed,
     "Shorten the election timeout at startup, so that the first election starts sooner."},
    {kMember, "listen-peer-urls", kUrls, "http://localhost:2380", kUsed,
     "Comma-separated URLs to listen on for peer traffic."},
    {kMember, "listen-client-urls", kUrls, "http://localhost:2379", kUsed,
     "Comma-separated URLs to listen on for client traffic."},
    {kMember, "listen-client-http-urls", kUrls, "", kUsed,
     "URLs to listen on for HTTP clients. If set, --listen-client-urls serves only gRPC."},
    {kMember, "max-snapshots", kUint, "5", kUsed,
     "Deprecated. Maximum number of snapshot files to retain; 0 is unlimited."},
    {kMember, "max-wals", kUint, "5", kUsed,
     "Maximum number of WAL files to retain once they are obsolete; 0 is unlimited."},
    {kMember, "memory-mlock", kBool, "false", kUsed,
     "Lock the server's memory to prevent swapping. Requires LimitMEMLOCK=infinity."},
    {kMember, "memory-limit-bytes", kInt, "0", kUsed,
     "kvorum only: memory limit, such as 2GiB, near which requests are rejected; 0 is unlimited."},
    {kMember, "snap-db-on-stop", kBool, "false", kUsed,
     "kvorum only: write member/snap/db at shutdown, so that etcd can use the data directory."},
    {kMember, "quota-backend-bytes", kInt, "0", kUsed,
     "Database size in bytes that raises the NOSPACE alarm; 0 means 2 GiB, negative is unlimited."},
    {kMember, "prefix-quota", kString, "", kUsed,
     "kvorum only: limits on the live data under key prefixes, such as /a/=500MB,/b/=1GiB."},
    {kMember, "auto-maintenance", kBool, "false", kUsed,
     "kvorum only: defragment automatically, and clear the NOSPACE alarm once there is space."},
    {kMember, "backend-bbolt-freelist-type", kString, "map", kInert,
     "Freelist type of etcd's bbolt file. kvorum accepts it for compatibility and ignores it."},
    {kMember, "backend-batch-interval", kDuration, "0s", kNoEffect,
     "Maximum time before etcd commits a bbolt transaction."},
    {kMember, "backend-batch-limit", kInt, "0", kNoEffect,
     "Maximum number of operations before etcd commits a bbolt transaction."},
    {kMember, "max-txn-ops", kUint, "128", kUsed, "Maximum number of operations in a transaction."},
    {kMember, "max-request-bytes", kUint, "1572864", kUsed,
     "Maximum size of a client request, in bytes."},
    {kMember, "max-concurrent-streams", kUint32, "4294967295", kUsed,
     "Maximum number of concurrent streams (requests) on one client connection."},
    {kMember, "grpc-keepalive-min-time", kDuration, "5s", kUsed,
     "Minimum interval that a client must leave between pings. Not enforced with TLS on a port "
     "that also serves HTTP."},
    {kMember, "grpc-keepalive-interval", kDuration, "2h", kUsed,
     "Interval between the server's pings on an idle connection; 0 disables them."},
    {kMember, "grpc-keepalive-timeout", kDuration, "20s", kUsed,
     "Time to wait for the response to a ping before closing the connection."},
    {kMember, "socket-reuse-port", kBool, "false", kUsed, "Set SO_REUSEPORT on listening sockets."},
    {kMember, "socket-reuse-address", kBool, "false", kInert,
     "Set SO_REUSEADDR on listening sockets. kvorum always sets it."},
    {kMember, "enable-grpc-gateway", kBool, "true", kUsed, "Serve the JSON gateway."},
    {kMember, "raft-read-timeout", kDuration, "5s", kUsed,
     "Idle timeout of peer connections. The larger of this and --raft-write-timeout applies."},
    {kMember, "raft-write-timeout", kDuration, "5s", kUsed,
     "Write timeout of peer connections. This and --raft-read-timeout are at least 5s."},
    {kMember, "feature-gates", kFeatureGates, "", kUsed,
     "Comma-separated name=true|false pairs that enable or disable experimental features."},

    {kClustering, "initial-advertise-peer-urls", kUrls, "http://localhost:2380", kUsed,
     "Peer URLs of this member to advertise to the cluster at bootstrap."},
    {kClustering, "initial-cluster", kString, "default=http://localhost:2380", kUsed,
     "All members of the cluster at bootstrap, as name=url,name=url,..."},
    {kClustering, "initial-cluster-state", kChoice, "new", kUsed,
     "'new' to bootstrap a cluster, or 'existing' to join a running one.", "new|existing"},
    {kClustering, "initial-cluster-token", kString, "etcd-cluster", kUsed,
     "Token that gives a new cluster a unique ID, even if it reuses another cluster's URLs."},
    {kClustering, "use-proxy-environment", kBool, "false", kUsed,
     "kvorum only: connect to peers and to S3 through the proxy in HTTP_PROXY or HTTPS_PROXY, "
     "unless NO_PROXY excludes them. etcd always does that for peers."},
    {kClustering, "cluster-exists", kBool, "false", kUsed,
     "kvorum only: never create a cluster, not even from a backup. A member without data may only "
     "join one. Set it after the first start, in case a volume is not mounted."},
    {kClustering, "auto-join", kBool, "false", kUsed,
     "kvorum only: bootstrap, join or rejoin the cluster without 'member add'. Ignores "
     "--initial-cluster-state; see --cluster-exists."},
    {kClustering, "auto-join-bootstrap", kBool, "false", kUsed,
     "kvorum only: let --auto-join create a cluster from a list of only one member."},
    {kClustering, "auto-join-expect", kUint, "0", kUsed,
     "kvorum only: number of members of a new cluster. --auto-join requires it with "
     "--discovery-srv."},
    {kClustering, "auto-join-insecure", kBool, "false", kUsed,
     "kvorum only: allow --auto-join without peer mTLS. Anyone who reaches the peer port can then "
     "join."},
    {kClustering, "advertise-client-urls", kUrls, "http://localhost:2379", kUsed,
     "Client URLs of this member to advertise to clients."},
    {kClustering, "discovery-token", kString, "", kUsed,
     "Token under which the members of a new cluster register with the discovery service."},
    {kClustering, "discovery-endpoints", kUniqueStrings, "", kUsed,
     "Client URLs of the discovery service, which is another kvorum or etcd cluster."},
    {kClustering, "discovery-dial-timeout", kDuration, "2s", kUsed,
     "Timeout for connecting to the discovery service."},
    {kClustering, "discovery-request-timeout", kDuration, "5s", kUsed,
     "Timeout for a request to the discovery service, excluding the time to connect."},
    {kClustering, "discovery-keepalive-time", kDuration, "2s", kUsed,
     "Idle time before the discovery service is pinged; at least 10s is used."},
    {kClustering, "discovery-keepalive-timeout", kDuration, "6s", kUsed,
     "Time to wait for the discovery service's response to a ping."},
    {kClustering, "discovery-insecure-transport", kBool, "true", kUsed,
     "Connect to the discovery service without TLS, unless an https URL or a TLS flag is given."},
    {kClustering, "discovery-insecure-skip-tls-verify", kBool, "false", kUsed,
     "Do not verify the discovery service's certificate. For tests only."},
    {kClustering, "discovery-cert", kString, "", kUsed,
     "Client certificate for the discovery service."},
    {kClustering, "discovery-key", kString, "", kUsed, "Private key of --discovery-cert."},
    {kClustering, "discovery-cacert", kString, "", kUsed,
     "CA bundle that verifies the discovery service's certificate."},
    {kClustering, "discovery-user", kString, "", kUsed,
     "User name, or user:password, for the discovery service."},
    {kClustering, "discovery-password", kString, "", kUsed,
     "Password for the discovery service. Prefer the environment variable, which is not visible in "
     "ps."},
    {kClustering, "discovery-fallback", kChoice, "exit", kNoEffect,
     "Behavior of etcd 3.5 when v2 discovery fails.", "exit|proxy"},
    {kClustering, "discovery-srv", kString, "", kUsed,
     "DNS domain whose SRV records list the members of a new cluster."},
    {kClustering, "discovery-srv-name", kString, "", kUsed,
     "Suffix of the service name in the SRV lookup."},
    {kClustering, "strict-reconfig-check", kBool, "true", kUsed,
     "Reject membership changes that would cause quorum loss."},
    {kClustering, "pre-vote", kBool, "true", kUsed,
     "Enable Raft PreVote, which keeps a rejoining member from disrupting the leader."},
    {kClustering, "auto-compaction-retention", kString, "0", kUsed,
     "History that auto-compaction keeps: hours, a duration such as 30m, or revisions; 0 disables "
     "it."},
    {kClustering, "auto-compaction-mode", kString, "periodic", kUsed,
     "Unit of --auto-compaction-retention: 'periodic' for time, or 'revision' for revisions."},
    {kClustering, "v2-deprecation", kChoices, "write-only", kInert,
     "Deprecated. Phase of etcd's v2 store removal; kvorum has no v2 store.",
     "write-only|write-only-skip-check|write-only-drop-data|gone"},

    {kBackup, "backup-url", kString, "", kUsed,
     "kvorum only: back up continuously to file:///DIR or s3://BUCKET/PREFIX. Use the same URL on "
     "all members."},
    {kBackup, "backup-key-file", kString, "", kUsed,
     "kvorum only: file with the keys that encrypt the backup. If empty, it is not encrypted."},
    {kBackup, "backup-retired-keys", kString, "", kUsed,
     "kvorum only: comma-separated IDs of keys that the backup may continue without. Required to "
     "turn encryption off or to replace a lost key."},
    {kBackup, "backup-retention", kDuration, "168h", kUsed,
     "kvorum only: how far back the backup can be restored; 0 keeps everything."},
    {kBackup, "backup-base-interval", kDuration, "6h", kUsed,
     "kvorum only: maximum interval between base snapshots while there are writes."},
    {kBackup, "backup-bootstrap", kChoice, "refuse", kUsed,
     "kvorum only: what --auto-join does if it would create a cluster and a backup exists: "
     "'refuse' waits, 'restore' restores the backup, and 'empty' starts without data.",
     "refuse|restore|empty"},
    {kBackup, "backup-restore-timeline", kString, "", kUsed,
     "kvorum only: timeline for --backup-bootstrap=restore, or 'latest'. Required if the backup "
     "has several."},
    {kBackup, "backup-restore-revision", kInt, "0", kUsed,
     "kvorum only: revision for --backup-bootstrap=restore; 0 is the end of the timeline."},
    {kBackup, "backup-restore-bump-revision", kInt, "0", kUsed,
     "kvorum only: amount by which --backup-bootstrap=restore raises the revision. Earlier "
     "revisions are marked as compacted, as Kubernetes requires."},

    {kSecurity, "cert-file", kString, "", kUsed,
     "TLS certificate of the client port, in PEM format."},
    {kSecurity, "key-file", kString, "", kUsed, "Private key of --cert-file."},
    {kSecurity, "client-cert-file", kString, "", kUsed,
     "Client certificate for the server's own requests to the client port."},
    {kSecurity, "client-key-file", kString, "", kUsed, "Private key of --client-cert-file."},
    {kSecurity, "client-cert-auth", kBool, "false", kUsed,
     "Require a client certificate signed by the trusted CA."},
    {kSecurity, "client-crl-file", kString, "", kUsed,
     "Certificate revocation list (CRL) for client certificates, in DER format."},
    {kSecurity, "client-cert-allowed-hostname", kString, "", kUsed,
     "Comma-separated host names, one of which a client certificate must contain."},
    {kSecurity, "trusted-ca-file", kString, "", kUsed,
     "CA bundle that verifies client certificates. If set, clients must present one."},
    {kSecurity, "auto-tls", kBool, "false", kUsed,
     "Generate a self-signed certificate for the client port."},
    {kSecurity, "peer-cert-file", kString, "", kUsed,
     "TLS certificate of the peer port, in PEM format."},
    {kSecurity, "peer-key-file", kString, "", kUsed, "Private key of --peer-cert-file."},
    {kSecurity, "peer-client-cert-file", kString, "", kUsed,
     "Client certificate for connections to peers. If empty, --peer-cert-file is used."},
    {kSecurity, "peer-client-key-file", kString, "", kUsed,
     "Private key of --peer-client-cert-file."},
    {kSecurity, "peer-client-cert-auth", kBool, "false", kUsed,
     "Require a peer certificate signed by the trusted peer CA."},
    {kSecurity, "peer-trusted-ca-file", kString, "", kUsed,
     "CA bundle that verifies peer certificates. If set, peers must present one."},
    {kSecurity, "peer-cert-allowed-cn", kString, "", kUsed,
     "Comma-separated common names (CN), one of which a peer certificate must have."},
    {kSecurity, "peer-cert-allowed-hostname", kString, "", kUsed,
     "Comma-separated host names, one of which a peer certificate must contain."},
    {kSecurity, "peer-auto-tls", kBool, "false", kUsed,
     "Generate a self-signed certificate for the peer port."},
    {kSecurity, "peer-crl-file", kString, "", kUsed,
     "Certificate revocation list (CRL) for peer certificates, in DER format."},
    {kSecurity, "peer-skip-client-san-verification", kBool, "false", kUsed,
     "Do not check a peer's source address against the SANs of its certificate."},
    {kSecurity, "self-signed-cert-validity", kUint, "1", kUsed,
     "Validity of the certificates that --auto-tls and --peer-auto-tls generate, in years."},
    {kSecurity, "cipher-suites", kString, "", kUsed,
     "Comma-separated TLS 1.2 cipher suites to allow, by their Go names."},
    {kSecurity, "tls-min-version", kString, "TLS1.2", kUsed,
     "Minimum TLS version: TLS1.2 or TLS1.3."},
    {kSecurity, "tls-max-version", kString, "", kUsed,
     "Maximum TLS version: TLS1.2 or TLS1.3. If empty, the highest supported version is used."},
    {kSecurity, "cors", kCorsOrigins, "*", kUsed,
     "Comma-separated origins allowed for cross-origin resource sharing (CORS)."},
    {kSecurity, "host-whitelist", kUniqueStrings, "*", kUsed,
     "Comma-separated host names allowed in the Host header of HTTP requests."},

    {kAuth, "auth-token", kString, "simple", kUsed,
     "Type of authentication token: 'simple', or "
     "jwt,sign-method=...,priv-key=...,pub-key=...,ttl=..."},
    {kAuth, "bcrypt-cost", kUint, "10", kUsed,
     "Cost of bcrypt password hashes, from 4 to 31. Each step doubles the hashing time."},
    {kAuth, "auth-token-ttl", kUint, "300", kUsed,
     "Lifetime of a simple token after its last use, in seconds."},

    {kMonitoring, "enable-console", kBool, "false", kUsed,
     "kvorum only: serve the web console on the client port, at /ui/. Requires the JSON gateway."},
    {kMonitoring, "enable-pprof", kBool, "false", kUsed,
     "Serve CPU profiles on the client port, at /debug/pprof/profile."},
    {kMonitoring, "metrics", kString, "basic", kUsed,
     "Level of detail of the metrics: 'basic', or 'extensive' to add gRPC latency histograms."},
    {kMonitoring, "listen-metrics-urls", kUrls, "", kUsed,
     "Additional URLs to listen on for /metrics and health checks."},
    {kMonitoring, "warning-unary-request-duration", kDuration, "300ms", kUsed,
     "Log a warning for unary requests that take longer than this; 0 means 300ms."},
    {kMonitoring, "warning-apply-duration", kDuration, "100ms", kUsed,
     "Log a warning for requests that take longer than this to apply."},

    {kLogging, "logger", kString, "zap", kUsed,
     "Logger type. Only 'zap' (structured logging) is supported."},
    {kLogging, "log-outputs", kUniqueStrings, "default", kUsed,
     "Comma-separated log outputs: 'stderr', 'stdout', 'systemd/journal' or files. 'default' is "
     "stderr."},
    {kLogging, "log-level", kString, "info", kUsed,
     "Minimum log level: debug, info, warn, error, dpanic, panic or fatal."},
    {kLogging, "log-format", kString, "json", kUsed, "Log format: 'json' or 'console'."},
    {kLogging, "enable-log-rotation", kBool, "false", kUsed,
     "Rotate the log file when it is full. --log-outputs must name exactly one file."},
    {kLogging, "log-rotation-config-json", kString,
     R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
     kUsed,
     "Log rotation settings: maxsize in megabytes, maxage in days, and maxbackups in files."},

    {kAudit, "audit-log", kString, "", kUsed,
     "kvorum only: file, or /dev/stdout, that records changes, backups and denied requests as JSON "
     "lines. Set it on all members."},
    {kAudit, "audit-log-strict", kBool, "false", kUsed,
     "kvorum only: sync a record of each change before proposing it, and reject the request if "
     "that fails."},
    {kAudit, "audit-log-exclude-prefixes", kString, "", kUsed,
     "kvorum only: comma-separated key prefixes whose changes and reads are not recorded."},
    {kAudit, "audit-log-read-prefixes", kString, "", kUsed,
     "kvorum only: comma-separated key prefixes whose reads and watches are recorded too."},
    {kAudit, "audit-log-max-bytes", kUint, "104857600", kUsed,
     "kvorum only: size, such as 100MiB, at which the audit log is rotated."},
    {kAudit, "audit-log-max-files", kUint, "10", kUsed,
     "kvorum only: number of rotated audit log files to keep; 0 keeps all."},

    {kTracing, "enable-distributed-tracing", kBool, "false", kUsed,
     "Export request traces to an OpenTelemetry collector."},
    {kTracing, "distributed-tracing-address", kString, "localhost:4317", kUsed,
     "Host and port of the collector, which must accept OTLP over gRPC without TLS."},
    {kTracing, "distributed-tracing-service-name", kString, "etcd", kUsed,
     "Service name in the traces. Use the same name on all members."},
    {kTracing, "distributed-tracing-instance-id", kString, "", kUsed,
     "Service instance ID in the traces. Use a unique ID on each member."},
    {kTracing, "distributed-tracing-sampling-rate", kInt, "0", kUsed,
     "Number of requests to trace per million, among those without a client's trace context."},

    {kFeatures, "corrupt-check-time", kDuration, "0s", kUsed,
     "Interval between corruption checks, which compare the members' hashes; 0 disables them."},
    {kFeatures, "compact-hash-check-time", kDuration, "1m", kUsed,
     "Interval between comparisons of compaction hashes: with all members if the CompactHashCheck "
     "feature gate is on, and otherwise with members that have no state digest."},
    {kFeatures, "digest-check-time", kDuration, "5s", kUsed,
     "kvorum only: interval between comparisons of the members' state digests; 0 disables them."},
    {kFeatures, "compaction-batch-limit", kInt, "0", kUsed,
     "Maximum number of revisions that a compaction deletes per batch; 0 or more than 4096 means "
     "4096."},
    {kFeatures, "compaction-sleep-interval", kDuration, "0s", kUsed,
     "Pause between compaction batches; 0 pauses for as long as the last batch took."},
    {kFeatures, "watch-progress-notify-interval", kDuration, "0s", kUsed,
     "Interval between watch progress notifications; 0 means 10m."},
    {kFeatures, "bootstrap-defrag-threshold-megabytes", kUint, "0", kUsed,
     "Defragment at startup if that frees at least this many megabytes; 0 disables it."},
    {kFeatures, "max-learners", kInt, "1", kUsed,
     "Maximum number of learners (non-voting members) in the cluster."},
    {kFeatures, "downgrade-check-time", kDuration, "5s", kUsed,
     "Interval between checks for a completed downgrade; 0 disables them."},

    {kUnsafe, "force-new-cluster", kBool, "false", kUsed,
     "Start a single-member cluster from this member's data, and remove all other members."},
    {kUnsafe, "unsafe-no-fsync", kBool, "false", kUsed,
     "Disable fsync. A power cut then loses data, so use this only in tests."},

    {kHidden, "config-file", kString, "", kUsed, ""},
    {kHidden, "version", kBool, "false", kUsed, ""},
    // Flags of early etcd releases, which etcd still accepts and ignores.
    {kHidden, "cluster-active-size", kIgnored, "", kInert, ""},
    {kHidden, "cluster-remove-delay", kIgnored, "", kInert, ""},
    {kHidden, "cluster-sync-interval", kIgnored, "", kInert, ""},
    {kHidden, "config", kIgnored, "", kInert, ""},
    {kHidden, "force", kIgnored, "", kInert, ""},
    {kHidden, "max-result-buffer", kIgnored, "", kInert, ""},
    {kHidden, "max-retry-attempts", kIgnored, "", kInert, ""},
    {kHidden, "peer-heartbeat-interval", kIgnored, "", kInert, ""},
    {kHidden, "peer-election-timeout", kIgnored, "", kInert, ""},
    {kHidden, "retry-interval", kIgnored, "", kInert, ""},
    {kHidden, "snapshot", kIgnored, "", kInert, ""},
    {kHidden, "v", kIgnored, "", kInert, ""},
    {kHidden, "vv", kIgnored, "", kInert, ""},
    {kHidden, "test.coverprofile", kIgnored, "", kInert, ""},
    {kHidden, "test.outputdir", kIgnored, "", kInert, ""},
};

}  // namespace

std::span<const FlagDefinition> AllFlags() { return kFlags; }

const FlagDefinition& FindFlag(std::string_view name) {
  const auto* flag = std::find_if(std::begin(kFlags), std::end(kFlags),
                                  [&](const FlagDefinition& f) { return f.name == name; });
  CHECK(flag != std::end(kFlags)) << name;
  return *flag;
}

std::string EnvironmentName(std::string_view flag) {
  std::string name = "ETCD_";
  for (const char c : flag) {
    name += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return name;
}

}  // namespace kvorum::flags
