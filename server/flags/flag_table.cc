#include "server/flags/flag_table.h"

#include <algorithm>
#include <cctype>
#include <iterator>

#include "base/check.h"

namespace kvorum::server::flags {
namespace {

constexpr std::string_view kMember = "Member";
constexpr std::string_view kClustering = "Clustering";
constexpr std::string_view kSecurity = "Security";
constexpr std::string_view kAuth = "Auth";
constexpr std::string_view kMonitoring = "Profiling and monitoring";
constexpr std::string_view kLogging = "Logging";
constexpr std::string_view kTracing = "Distributed tracing";
constexpr std::string_view kFeatures = "Features";
constexpr std::string_view kUnsafe = "Unsafe";
// Not shown.
constexpr std::string_view kHidden = "";

using enum Kind;
using enum Support;

constexpr FlagDefinition kFlags[] = {
    {kMember, "name", kString, "default", kUsed, "Name of this member, unique in the cluster."},
    {kMember, "data-dir", kString, "", kUsed, "Directory of all data; empty: <name>.etcd."},
    {kMember, "wal-dir", kString, "", kUsed,
     "Directory of the write-ahead log alone; empty: below the data directory."},
    {kMember, "snapshot-count", kUint, "10000", kUsed,
     "Entries applied between two raft snapshots."},
    {kMember, "snapshot-catchup-entries", kUint, "5000", kUsed,
     "Entries kept behind a snapshot for followers that lag."},
    {kMember, "heartbeat-interval", kUint, "100", kUsed, "Time between heartbeats, in ms."},
    {kMember, "election-timeout", kUint, "1000", kUsed,
     "Silence of the leader after which followers campaign, in ms."},
    {kMember, "initial-election-tick-advance", kBool, "true", kUsed,
     "Whether the first election at boot comes early."},
    {kMember, "listen-peer-urls", kUrls, "http://localhost:2380", kUsed,
     "Addresses to listen on for members."},
    {kMember, "listen-client-urls", kUrls, "http://localhost:2379", kUsed,
     "Addresses to listen on for clients."},
    {kMember, "listen-client-http-urls", kUrls, "", kUsed,
     "Addresses for HTTP alone; the others then serve gRPC alone."},
    {kMember, "max-snapshots", kUint, "5", kUsed, "Deprecated. Snapshot files kept; 0: all."},
    {kMember, "max-wals", kUint, "5", kUsed, "Log files kept; 0: all."},
    {kMember, "memory-mlock", kBool, "false", kUsed,
     "Keep the server's memory from being swapped out; needs LimitMEMLOCK=infinity."},
    {kMember, "memory-limit-bytes", kInt, "0", kUsed,
     "Not of etcd: memory that the server may take; requests beyond are refused. 0: no limit."},
    {kMember, "snap-db-on-stop", kBool, "false", kUsed,
     "Not of etcd: when stopped, write member/snap/db, so that etcd can go on with the directory."},
    {kMember, "quota-backend-bytes", kInt, "0", kUsed,
     "Size of the database that raises the NOSPACE alarm; 0: 2 GiB, negative: none."},
    {kMember, "backend-bbolt-freelist-type", kString, "map", kInert, "Of etcd's database file."},
    {kMember, "backend-batch-interval", kDuration, "0s", kNoEffect,
     "Maximum time before etcd commits a bbolt transaction."},
    {kMember, "backend-batch-limit", kInt, "0", kNoEffect,
     "Maximum number of operations before etcd commits a bbolt transaction."},
    {kMember, "max-txn-ops", kUint, "128", kUsed, "Most operations of one transaction."},
    {kMember, "max-request-bytes", kUint, "1572864", kUsed, "Largest request of a client."},
    {kMember, "max-concurrent-streams", kUint32, "4294967295", kUsed,
     "Calls that one client connection may have open."},
    {kMember, "grpc-keepalive-min-time", kDuration, "5s", kUsed,
     "Least time between two pings of a client."},
    {kMember, "grpc-keepalive-interval", kDuration, "2h", kUsed,
     "Time between the server's pings; 0: none."},
    {kMember, "grpc-keepalive-timeout", kDuration, "20s", kUsed,
     "Wait for the answer to a ping before the connection is closed."},
    {kMember, "socket-reuse-port", kBool, "false", kUsed, "Set SO_REUSEPORT on listeners."},
    {kMember, "socket-reuse-address", kBool, "false", kInert,
     "Set SO_REUSEADDR on listeners, which is always done."},
    {kMember, "enable-grpc-gateway", kBool, "true", kUsed, "Serve the JSON gateway."},
    {kMember, "raft-read-timeout", kDuration, "5s", kUsed,
     "Silence that ends a connection between members; the longer of this and the next holds."},
    {kMember, "raft-write-timeout", kDuration, "5s", kUsed,
     "The same of writing; at least 5s, both."},
    {kMember, "feature-gates", kFeatureGates, "", kUsed,
     "Switches of unfinished features, name=true|false, separated by commas."},

    {kClustering, "initial-advertise-peer-urls", kUrls, "http://localhost:2380", kUsed,
     "This member's peer addresses, told to the other members."},
    {kClustering, "initial-cluster", kString, "default=http://localhost:2380", kUsed,
     "All members at bootstrap: name=url,name=url,..."},
    {kClustering, "initial-cluster-state", kChoice, "new", kUsed,
     "'new' for a cluster that is born, 'existing' for one that is joined.", "new|existing"},
    {kClustering, "initial-cluster-token", kString, "etcd-cluster", kUsed,
     "Keeps clusters with equal addresses apart."},
    {kClustering, "advertise-client-urls", kUrls, "http://localhost:2379", kUsed,
     "This member's client addresses, told to clients."},
    {kClustering, "discovery-token", kString, "", kUsed,
     "Find the other members by this token, which a discovery service has the size for."},
    {kClustering, "discovery-endpoints", kUniqueStrings, "", kUsed,
     "Addresses of the discovery service: another cluster, for clients."},
    {kClustering, "discovery-dial-timeout", kDuration, "2s", kUsed,
     "Discovery service: time to connect."},
    {kClustering, "discovery-request-timeout", kDuration, "5s", kUsed,
     "Discovery service: time for a request on a connection."},
    {kClustering, "discovery-keepalive-time", kDuration, "2s", kUsed,
     "Discovery service: silence before a ping; at least 10s."},
    {kClustering, "discovery-keepalive-timeout", kDuration, "6s", kUsed,
     "Discovery service: wait for the answer to a ping."},
    {kClustering, "discovery-insecure-transport", kBool, "true", kUsed,
     "Discovery service: no TLS, unless an https URL or one of the next flags asks for it."},
    {kClustering, "discovery-insecure-skip-tls-verify", kBool, "false", kUsed,
     "Discovery service: do not check its certificate, in tests."},
    {kClustering, "discovery-cert", kString, "", kUsed, "Discovery service: our certificate."},
    {kClustering, "discovery-key", kString, "", kUsed, "Discovery service: our key."},
    {kClustering, "discovery-cacert", kString, "", kUsed,
     "Discovery service: authorities of its certificate."},
    {kClustering, "discovery-user", kString, "", kUsed,
     "Discovery service: user, or user:password."},
    {kClustering, "discovery-password", kString, "", kUsed,
     "Discovery service: password; better given as a variable."},
    {kClustering, "discovery-fallback", kChoice, "exit", kNoEffect,
     "Behavior of etcd 3.5 when v2 discovery fails.", "exit|proxy"},
    {kClustering, "discovery-srv", kString, "", kUsed,
     "Domain whose SRV records name the members."},
    {kClustering, "discovery-srv-name", kString, "", kUsed, "Suffix of the SRV service name."},
    {kClustering, "strict-reconfig-check", kBool, "true", kUsed,
     "Refuse membership changes that would lose the quorum."},
    {kClustering, "pre-vote", kBool, "true", kUsed, "Ask before campaigning (raft PreVote)."},
    {kClustering, "auto-compaction-retention", kString, "0", kUsed,
     "History kept by automatic compaction: hours, revisions, or a time like 30m; 0: off."},
    {kClustering, "auto-compaction-mode", kString, "periodic", kUsed,
     "What the retention counts: 'periodic' time or 'revision's."},
    {kClustering, "v2-deprecation", kChoices, "write-only", kInert, "Deprecated.",
     "write-only|write-only-skip-check|write-only-drop-data|gone"},

    {kSecurity, "cert-file", kString, "", kUsed, "Certificate of the client port: PEM."},
    {kSecurity, "key-file", kString, "", kUsed, "Key of the client port."},
    {kSecurity, "client-cert-file", kString, "", kUsed, "Certificate for the server's own calls."},
    {kSecurity, "client-key-file", kString, "", kUsed, "Key for the server's own calls."},
    {kSecurity, "client-cert-auth", kBool, "false", kUsed, "Ask clients for certificates."},
    {kSecurity, "client-crl-file", kString, "", kUsed, "Revoked client certificates: DER."},
    {kSecurity, "client-cert-allowed-hostname", kString, "", kUsed,
     "Names of which a client's certificate must have one."},
    {kSecurity, "trusted-ca-file", kString, "", kUsed,
     "Authorities of client certificates, which clients then must have."},
    {kSecurity, "auto-tls", kBool, "false", kUsed, "Make a certificate for the client port."},
    {kSecurity, "peer-cert-file", kString, "", kUsed, "Certificate of the peer port: PEM."},
    {kSecurity, "peer-key-file", kString, "", kUsed, "Key of the peer port."},
    {kSecurity, "peer-client-cert-file", kString, "", kUsed, "Certificate for calls to members."},
    {kSecurity, "peer-client-key-file", kString, "", kUsed, "Key for calls to members."},
    {kSecurity, "peer-client-cert-auth", kBool, "false", kUsed, "Ask members for certificates."},
    {kSecurity, "peer-trusted-ca-file", kString, "", kUsed,
     "Authorities of peer certificates, which members then must have."},
    {kSecurity, "peer-cert-allowed-cn", kString, "", kUsed, "Common names allowed to members."},
    {kSecurity, "peer-cert-allowed-hostname", kString, "", kUsed, "Names allowed to members."},
    {kSecurity, "peer-auto-tls", kBool, "false", kUsed, "Make a certificate for the peer port."},
    {kSecurity, "peer-crl-file", kString, "", kUsed, "Revoked peer certificates: DER."},
    {kSecurity, "peer-skip-client-san-verification", kBool, "false", kUsed,
     "Do not compare a member's certificate with its address."},
    {kSecurity, "self-signed-cert-validity", kUint, "1", kUsed,
     "Years that certificates made by the server last."},
    {kSecurity, "cipher-suites", kString, "", kUsed,
     "Cipher suites of TLS 1.2 by Go's names, separated by commas."},
    {kSecurity, "tls-min-version", kString, "TLS1.2", kUsed,
     "Lowest TLS version: TLS1.2 or TLS1.3."},
    {kSecurity, "tls-max-version", kString, "", kUsed,
     "Highest TLS version; empty: the highest there is."},
    {kSecurity, "cors", kCorsOrigins, "*", kUsed, "Origins allowed to browsers."},
    {kSecurity, "host-whitelist", kUniqueStrings, "*", kUsed,
     "Host names that HTTP requests may carry."},

    {kAuth, "auth-token", kString, "simple", kUsed,
     "Tokens of users: 'simple', or 'jwt' with its options: "
     "jwt,sign-method=...,priv-key=...,pub-key=...,ttl=..."},
    {kAuth, "bcrypt-cost", kUint, "10", kUsed,
     "Strength of password hashes, 4 to 31: each step takes twice the time."},
    {kAuth, "auth-token-ttl", kUint, "300", kUsed,
     "Seconds that a simple token lasts after its last use."},

    {kMonitoring, "enable-pprof", kBool, "false", kUsed,
     "Serve CPU profiles on the client port, at /debug/pprof/profile."},
    {kMonitoring, "metrics", kString, "basic", kUsed, "Detail of metrics: 'basic' or 'extensive'."},
    {kMonitoring, "listen-metrics-urls", kUrls, "", kUsed, "Addresses for /metrics and /health."},
    {kMonitoring, "warning-unary-request-duration", kDuration, "300ms", kUsed,
     "Calls that last longer are logged; 0: 300ms."},
    {kMonitoring, "warning-apply-duration", kDuration, "100ms", kUsed,
     "Requests whose application lasts longer are logged."},

    {kLogging, "logger", kString, "zap", kUsed, "Only 'zap': structured lines."},
    {kLogging, "log-outputs", kUniqueStrings, "default", kUsed,
     "'stderr', 'stdout', 'systemd/journal' or files, separated by commas; 'default' is stderr."},
    {kLogging, "log-level", kString, "info", kUsed,
     "debug, info, warn, error, dpanic, panic or fatal."},
    {kLogging, "log-format", kString, "json", kUsed, "Form of log lines: 'json' or 'console'."},
    {kLogging, "enable-log-rotation", kBool, "false", kUsed,
     "Set the log file aside when it is full; for one file."},
    {kLogging, "log-rotation-config-json", kString,
     R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
     kUsed, "How the log file is rotated: megabytes, days, files."},

    {kTracing, "enable-distributed-tracing", kBool, "false", kUsed,
     "Send traces of calls to a collector, by OpenTelemetry's protocol (OTLP)."},
    {kTracing, "distributed-tracing-address", kString, "localhost:4317", kUsed,
     "Where it takes OTLP over gRPC, in plain text."},
    {kTracing, "distributed-tracing-service-name", kString, "etcd", kUsed,
     "Service name in the traces, the same on all members."},
    {kTracing, "distributed-tracing-instance-id", kString, "", kUsed,
     "Id of this member in them, different on each."},
    {kTracing, "distributed-tracing-sampling-rate", kInt, "0", kUsed,
     "Of a million calls that clients do not trace themselves, so many are traced."},

    {kFeatures, "corrupt-check-time", kDuration, "0s", kUsed,
     "Time between comparisons of the members' data; 0: none."},
    {kFeatures, "compact-hash-check-time", kDuration, "1m", kUsed,
     "Time between comparisons of compaction hashes, with the feature CompactHashCheck."},
    {kFeatures, "compaction-batch-limit", kInt, "0", kUsed,
     "Revisions that a compaction removes at a time; 0, or more than 4096: 4096."},
    {kFeatures, "compaction-sleep-interval", kDuration, "0s", kUsed,
     "Rest of a compaction between two batches; 0: as long as the last one took."},
    {kFeatures, "watch-progress-notify-interval", kDuration, "0s", kUsed,
     "Time between progress messages of watches; 0: 10m."},
    {kFeatures, "bootstrap-defrag-threshold-megabytes", kUint, "0", kUsed,
     "Free space that makes the server defragment at boot; 0: never."},
    {kFeatures, "max-learners", kInt, "1", kUsed, "Learners that the cluster may have."},
    {kFeatures, "downgrade-check-time", kDuration, "5s", kUsed,
     "Time between looks whether a downgrade has reached its end; 0: none."},

    {kUnsafe, "force-new-cluster", kBool, "false", kUsed,
     "Go on alone with this member's data: the other members are removed."},
    {kUnsafe, "unsafe-no-fsync", kBool, "false", kUsed,
     "Do not wait for the disk, in tests: a power cut loses data."},

    {kHidden, "config-file", kString, "", kUsed, ""},
    {kHidden, "version", kBool, "false", kUsed, ""},
    // Of releases long gone.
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

}  // namespace kvorum::server::flags
