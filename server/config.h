#pragma once
// The startup configuration of one member, built from flags, environment variables and defaults and
// already validated by cmd/kvorum/flags/flags.h. Names and defaults are etcd's (etcd
// server/embed/config.go).

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "net/tls/tls.h"
#include "server/data_file.h"

namespace kvorum::server {

inline constexpr int64_t kDefaultQuotaBytes = 2147483648;  // 2 GiB

// Returns the quota that a value of --quota-backend-bytes selects. A negative quota is unlimited.
constexpr int64_t EffectiveQuotaBytes(int64_t configured) {
  return configured == 0 ? kDefaultQuotaBytes : configured;
}

// Size limits of the Raft log. They have no flags; tests lower them.
struct LogBounds {
  // Applied entries kept in memory for lagging followers. Older entries are read from the WAL.
  uint64_t memory_bytes = 64 << 20;
  // Applied entries kept on disk for lagging followers, regardless of their number. The limit
  // equals the default quota, because beyond it a snapshot is the smaller transfer.
  uint64_t catchup_bytes = uint64_t{2} << 30;
  // A local snapshot is taken after this many bytes are applied, regardless of the number of
  // entries, because a restart loads all entries after the last snapshot into memory.
  uint64_t snapshot_bytes = 256 << 20;
  // Payload that a leader accepts but has not yet applied. The limit exceeds the WAL queue plus one
  // second of disk writes, yet is small for a host. Beyond it, local proposals wait and forwarded
  // ones are dropped. A follower holds about as much, and then accepts no more entries until it has
  // applied some.
  uint64_t uncommitted_bytes = 256 << 20;
  // Payload in flight to one follower. The limit keeps the peer stream's queue from overflowing,
  // even with the per-entry overhead of small entries. It also limits the entries that a member
  // applies before its own sync.
  uint64_t inflight_bytes = 16 << 20;
  // Encoded size of the entries in one append message, and of those being applied. A single entry
  // may be larger.
  uint64_t message_bytes = 1 << 20;
  // Proposals in the raft loop's inbox and, separately, those that wait for a leader or the WAL.
  int64_t proposal_bytes = 64 << 20;
  // Size of a WAL segment, as in etcd. The WAL is purged in whole segments.
  uint64_t segment_bytes = 64'000'000;
};

// Size limits of the store that replace its defaults. They have no flags; tests set them.
struct StoreBounds {
  std::optional<int64_t> value_cache_bytes;
  std::optional<int64_t> watch_queue_bytes;  // Events that wait for the watch stage.
};

// One entry of --feature-gates.
struct Feature {
  std::string name;
  std::string stage;  // "ALPHA" or "BETA"
  bool enabled = false;
};

// The values of --enable-distributed-tracing and --distributed-tracing-*.
struct Tracing {
  bool enabled = false;
  std::string address = "localhost:4317";  // Address of the collector.
  std::string service_name = "etcd";
  std::string instance_id;           // Omitted if empty.
  uint32_t sampled_per_million = 0;  // Applies to RPCs whose client made no sampling decision.
};

struct Config {
  std::string name = "default";
  std::string data_dir;  // Empty means "<name>.etcd".
  std::string wal_dir;   // Dedicated WAL directory. If empty, the WAL is under data_dir.
  std::vector<std::string> listen_peer_urls = {"http://localhost:2380"};
  std::vector<std::string> listen_client_urls = {"http://localhost:2379"};
  std::vector<std::string> listen_metrics_urls;
  // If set, client HTTP is served only here. If empty, it shares listen_client_urls with gRPC.
  std::vector<std::string> listen_client_http_urls;
  bool socket_reuse_port = false;
  std::vector<std::string> initial_advertise_peer_urls = {"http://localhost:2380"};
  // True if the operator has set initial_advertise_peer_urls, instead of a default or a detection.
  bool has_explicit_peer_urls = false;
  std::vector<std::string> advertise_client_urls = {"http://localhost:2379"};
  std::string initial_cluster = "default=http://localhost:2380";
  std::string initial_cluster_state = "new";  // or "existing"
  std::string initial_cluster_token = "etcd-cluster";
  // If set, the caller determines the member's identity and creates its WAL with CreateMemberLog.
  // initial_cluster then need not name this member, and initial_cluster_state is ignored.
  bool external_bootstrap = false;
  // The files that the program keeps in the data directory, beside those of the member.
  std::vector<DataFiles> extension_files;
  // If set, a member without data never founds a cluster. It may only join one.
  bool cluster_exists = false;
  // See server/bootstrap/force_new_cluster.h. Has no effect on a member without a WAL.
  bool force_new_cluster = false;
  // If positive, a force_new_cluster that removes members also raises the revision by this amount,
  // and marks the earlier revisions as compacted.
  uint64_t force_new_cluster_bump_revision = 0;
  // If set, main runs the member on an Env from NewUnsyncedEnv.
  bool unsafe_no_fsync = false;

  int64_t quota_backend_bytes = 0;  // See EffectiveQuotaBytes.
  // The store keeps a running total of the live bytes under each. In strictly ascending order.
  std::vector<std::string> counted_prefixes;
  uint64_t snapshot_count = 10000;
  uint64_t snapshot_catchup_entries = 5000;
  // The total rate of outgoing snapshots in bytes per second; 0 is unlimited.
  uint64_t snapshot_send_rate = 0;
  std::string snapshot_send_format = "auto";  // With "bbolt", the member sends no checkpoints.
  LogBounds log_bounds;
  StoreBounds store_bounds;
  size_t max_snapshots = 5;  // Number of files kept; 0 keeps all.
  size_t max_wals = 5;
  // Timeout for a peer connection that makes no progress. At least 5 s.
  Duration raft_timeout = std::chrono::seconds(5);
  uint32_t max_txn_ops = 128;
  uint32_t max_request_bytes = 1572864;
  bool enable_grpc_gateway = true;  // the JSON gateway on the client port
  uint32_t heartbeat_interval_ms = 100;
  uint32_t election_timeout_ms = 1000;
  bool strict_reconfig_check = true;
  bool pre_vote = true;
  // If set, a starting member fast-forwards its election ticks once it has connected to its peers.
  bool initial_election_tick_advance = true;
  int64_t max_learners = 1;
  uint64_t bootstrap_defrag_threshold_bytes = 0;  // 0: no defragmentation at start
  Duration warning_unary_request_duration = std::chrono::milliseconds(300);
  Duration warning_apply_duration = std::chrono::milliseconds(100);
  Duration watch_progress_notify_interval = std::chrono::minutes(10);  // at least 100 ms

  // Set if an extension defragments this member and clears the NOSPACE alarm. The member reports it
  // to its peers, and admits compaction claims during the alarm (server/calls/proposer.h).
  bool reclaims_space = false;

  // See server/compaction/auto_compactor.h.
  std::string auto_compaction_mode = "periodic";  // or "revision"
  std::string auto_compaction_retention = "0";    // not validated yet

  std::string auth_token = "simple";                  // for TokenProvider::New
  Duration auth_token_ttl = std::chrono::minutes(5);  // Idle lifetime of a simple token.
  int bcrypt_cost = 10;                               // within the bounds of server/auth/password.h

  // See server/compaction/compaction_runner.h.
  size_t compaction_batch_limit = 0;
  Duration compaction_sleep_interval = Duration::zero();

  // Interval between comparisons of all members' hashes. 0 disables them.
  Duration corrupt_check_time = Duration::zero();
  // Positive. Used only if compact_hash_check is set.
  Duration compact_hash_check_time = std::chrono::minutes(1);

  // Interval between comparisons of the members' state digests. 0 disables them.
  Duration digest_check_time = std::chrono::seconds(5);

  // Interval between checks for a completed downgrade. Zero or less disables them.
  Duration downgrade_check_time = std::chrono::seconds(5);

  // Memory limit of the process (server/memory_limit.h). 0 means unlimited.
  int64_t memory_limit_bytes = 0;
  // The cgroup's memory limit if memory_limit_bytes is derived from it, and otherwise 0.
  int64_t cgroup_memory_bytes = 0;
  // Locks the process's pages in RAM (cmd/kvorum/memory_lock.h).
  bool memory_mlock = false;
  // If set, shutdown also writes etcd's bbolt file (takeover/etcd_files.h).
  bool snap_db_on_stop = false;
  // If set, that file is maintained at every cluster version (versions/snap_db_keeper.h).
  bool keep_snap_db = false;
  // If set, a committed entry is applied only once it is durable in this member's WAL too.
  bool apply_after_local_sync = false;

  std::vector<Feature> features;  // All feature gates, for reporting.
  // The individual feature gates, by etcd's names.
  bool compact_hash_check = false;
  bool fast_lease_keep_alive = true;
  bool initial_corrupt_check = false;
  bool lease_checkpoint = false;
  bool lease_checkpoint_persist = false;  // only with lease_checkpoint
  bool priority_request = false;
  bool set_member_local_addr = false;  // If false, the OS chooses the source address for peers.
  // The fixed source address of that gate. If empty, each connection gets one of its own.
  std::string member_local_address;
  bool stop_grpc_service_on_defrag = false;

  // TLS options for https and unixs URLs: one for the client and metrics ports, one for peers.
  tls::Options client_tls;
  tls::Options peer_tls;
  // If set and no certificate is configured, the member generates a self-signed one
  // (cmd/kvorum/auto_tls.h).
  bool client_auto_tls = false;
  bool peer_auto_tls = false;
  uint32_t self_signed_cert_validity_years = 1;

  std::vector<std::string> cors;                    // foreign origins; "*": all
  std::vector<std::string> host_whitelist = {"*"};  // empty or "*": all
  bool extensive_metrics = false;                   // Adds RPC latency histograms.

  // Settings of client connections; see api/api.h.
  Duration grpc_keepalive_min_time = std::chrono::seconds(5);
  Duration grpc_keepalive_interval = std::chrono::hours(2);
  Duration grpc_keepalive_timeout = std::chrono::seconds(20);
  uint32_t max_concurrent_streams = 0;  // 0: no limit

  Tracing tracing;

  std::string log_level = "info";
  std::vector<std::string> log_outputs = {"default"};
  std::string logger = "zap";

  // Returns the memory budget of one component: `bytes`, capped at 1/`parts` of the process's
  // memory limit if there is one.
  template <typename Int>
  Int MemoryFor(Int bytes, int parts) const {
    return memory_limit_bytes == 0 ? bytes
                                   : std::min(bytes, static_cast<Int>(memory_limit_bytes / parts));
  }
  uint64_t election_ticks() const { return election_timeout_ms / heartbeat_interval_ms; }
  // Returns the server-side request timeout: 5 s plus two election timeouts.
  Duration request_timeout() const {
    return std::chrono::seconds(5) + 2 * std::chrono::milliseconds(election_timeout_ms);
  }
};

}  // namespace kvorum::server
