#include "tests/sim/settings.h"

#include <algorithm>
#include <chrono>

#include "base/strings.h"
#include "mvcc/backend/schema.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

server::LogBounds DrawLogBounds(Draw& draw) {
  server::LogBounds bounds;
  bounds.memory_bytes = draw.OneOf<uint64_t>({500, 10'000, bounds.memory_bytes});
  bounds.catchup_bytes = draw.OneOf<uint64_t>({5'000, bounds.catchup_bytes, bounds.catchup_bytes});
  bounds.snapshot_bytes = draw.OneOf<uint64_t>({20'000, bounds.snapshot_bytes});
  bounds.uncommitted_bytes = draw.OneOf<uint64_t>({4'000, bounds.uncommitted_bytes});
  bounds.inflight_bytes = draw.OneOf<uint64_t>({1, 1'000, bounds.inflight_bytes});
  // Raft requires that one message fits in the in-flight limit.
  bounds.message_bytes =
      std::min(bounds.inflight_bytes, draw.OneOf<uint64_t>({1, 300, bounds.message_bytes}));
  if (draw.OneIn(4)) bounds.proposal_bytes = 2'000;  // ProposalFilter's generations get 3 batches.
  bounds.segment_bytes = draw.OneOf<uint64_t>({8 << 10, 32 << 10, 128 << 10});
  return bounds;
}

server::Config DrawConfig(Draw& draw) {
  server::Config config;
  config.data_dir = "/data";
  config.bcrypt_cost = 4;
  config.log_bounds = DrawLogBounds(draw);
  if (draw.OneIn(2)) config.store_bounds.value_cache_bytes = draw.OneOf<int64_t>({1, 4'000});
  if (draw.OneIn(2)) config.store_bounds.watch_queue_bytes = draw.OneOf<int64_t>({1, 1'000});
  config.snapshot_count = draw.OneOf<uint64_t>({5, 30, 200, config.snapshot_count});
  config.snapshot_catchup_entries = draw.OneOf<uint64_t>({1, 10, 100, 5'000});
  config.max_wals = draw.OneOf<size_t>({1, 5});
  config.max_snapshots = draw.OneOf<size_t>({1, 5});
  config.heartbeat_interval_ms = draw.OneOf<uint32_t>({50, 100});
  config.election_timeout_ms = config.heartbeat_interval_ms * draw.OneOf<uint32_t>({5, 10});
  config.pre_vote = !draw.OneIn(4);
  config.initial_election_tick_advance = !draw.OneIn(4);
  config.strict_reconfig_check = draw.OneIn(2);
  config.watch_progress_notify_interval = draw.OneOf<Duration>({100ms, 1s});
  config.compaction_batch_limit = draw.OneOf<size_t>({0, 1, 10});
  config.compaction_sleep_interval = draw.OneOf<Duration>({0ms, 1ms, 20ms});
  config.fast_lease_keep_alive = !draw.OneIn(4);
  config.lease_checkpoint = draw.OneIn(4);
  config.initial_corrupt_check = draw.OneIn(4);
  config.compact_hash_check = draw.OneIn(2);
  config.compact_hash_check_time = 2s;
  config.digest_check_time = 500ms;
  if (draw.OneIn(4)) config.corrupt_check_time = 3s;
  if (draw.OneIn(5)) {
    config.quota_backend_bytes = mvcc::kEmptyStoreBytes + draw.OneOf<int64_t>({8'000, 30'000});
  }
  // A member that has lagged runs every missed compaction in turn, as in etcd. At 50 records per
  // second that takes minutes, during which it stays over its quota.
  if (config.quota_backend_bytes > 0 && config.compaction_batch_limit == 1) {
    config.compaction_sleep_interval = std::min<Duration>(config.compaction_sleep_interval, 1ms);
  }
  // The revision mode checks only every five minutes, which is longer than a run.
  if (draw.OneIn(5)) config.auto_compaction_retention = draw.OneOf<const char*>({"500ms", "4s"});
  config.reclaims_space = draw.OneIn(config.quota_backend_bytes > 0 ? 2 : 5);
  return config;
}

// For runs in which one round trip per entry would exceed the liveness timeout.
void LiftReplicationLimits(server::LogBounds* bounds) {
  const server::LogBounds defaults;
  bounds->inflight_bytes = defaults.inflight_bytes;
  bounds->message_bytes = defaults.message_bytes;
  bounds->catchup_bytes = defaults.catchup_bytes;
}

// The links are much slower than the disks and the clients, so a client at one member can overtake
// the messages of another.
void DrawDistances(Draw& draw, Settings* settings) {
  // An election takes two round trips, which must fit into its timeout with room to spare.
  const Duration limit = std::chrono::milliseconds(settings->config.election_timeout_ms) / 12;
  const Duration longest = std::min(limit, draw.OneOf<Duration>({5ms, 20ms, 80ms}));
  settings->distances = {.longest = longest, .unequal = draw.OneIn(2)};
  settings->network_latency = std::min(settings->network_latency, longest / 4);
  settings->disk.sync_time = std::min(settings->disk.sync_time, longest / 4);
  settings->delays.max_delay = std::min(settings->delays.max_delay, longest / 20);
  if (longest > 5ms) LiftReplicationLimits(&settings->config.log_bounds);
}

void DrawReplacement(Draw& draw, Settings* settings) {
  const Duration timeout = std::chrono::milliseconds(settings->config.election_timeout_ms);
  settings->join.size = settings->founders;
  settings->join.replace_after = draw.OneOf<int64_t>({10, 10, 15}) * timeout;
  settings->spares = 4;
  settings->volume_faults = draw.OneIn(3);
  settings->fault_time = std::max<Duration>(settings->fault_time, 50 * timeout);
  // Each election restarts the time for which a member must be unreachable.
  settings->fault_interval = draw.OneOf<Duration>({1s, 3s, 10s});
}

std::vector<std::optional<uint32_t>> DrawPriorities(Draw& draw, size_t nodes) {
  std::vector<std::optional<uint32_t>> priorities(nodes, 1);
  if (draw.OneIn(2)) return priorities;
  for (std::optional<uint32_t>& priority : priorities) {
    priority = draw.OneOf<uint32_t>({0, 0, 1, 2, 3});
    if (draw.OneIn(6)) priority.reset();
  }
  return priorities;
}

}  // namespace

Settings Settings::From(Draw& draw) {
  Settings settings;
  settings.founders = draw.OneOf<size_t>({1, 3, 3, 3, 3, 5});
  settings.spares = 2;
  settings.max_drift_ppm = draw.OneOf<int64_t>({0, 500, 50'000});
  settings.config = DrawConfig(draw);
  settings.delays = {.max_delay = draw.OneOf<Duration>({20us, 200us, 2ms}),
                     .stall_one_in = draw.OneOf<uint64_t>({0, 300, 3'000}),
                     .max_stall = draw.OneOf<Duration>({20ms, 200ms, 2s})};
  settings.network_latency = draw.OneOf<Duration>({200us, 2ms, 15ms});
  if (draw.OneIn(2)) {
    settings.background_loss = {.drop_one_in = draw.OneOf<uint64_t>({0, 30, 300}),
                                .duplicate_one_in = draw.OneOf<uint64_t>({0, 30, 300}),
                                .delay_one_in = draw.OneOf<uint64_t>({0, 30, 300})};
  }
  settings.disk = {.sync_time = draw.OneOf<Duration>({100us, 2ms, 15ms}),
                   .flush_time = draw.OneOf<Duration>({1ms, 30ms, 500ms}),
                   .memtable_bytes = draw.OneOf<int64_t>({0, 2'000, 20'000})};
  settings.faults_during_bootstrap = draw.OneIn(5);
  settings.fault_time = draw.OneOf<Duration>({10s, 20s, 35s});
  settings.fault_interval = draw.OneOf<Duration>({400ms, 1s, 2s});
  if (draw.OneIn(4)) {
    settings.config.external_bootstrap = true;
    // Learners join one after another, and each may need the whole Raft log.
    LiftReplicationLimits(&settings.config.log_bounds);
    settings.config.max_learners = draw.OneOf<int64_t>({1, 1, 2});
    settings.faults_during_bootstrap = !draw.OneIn(3);
    settings.fault_time = 35s;  // A replacement takes about 20 election timeouts.
  }
  settings.backup = draw.OneIn(4);
  if (settings.backup) {
    // A few long stalls of the uploading thread would exceed the bound on lost writes.
    settings.delays.max_stall = std::min<Duration>(settings.delays.max_stall, 200ms);
    if (draw.OneIn(2)) {  // Members soon lack the entries that an outage has delayed.
      settings.config.snapshot_count = 30;
      settings.config.snapshot_catchup_entries = 10;
      settings.config.max_wals = 1;
      settings.config.log_bounds.segment_bytes = 8 << 10;
    }
  }
  // The rarer a kind of record is, the more likely it causes a tear.
  settings.wal_tears = {.ordinary_one_in = draw.OneOf<uint64_t>({0, 0, 300, 1'000}),
                        .membership_change_one_in = draw.OneOf<uint64_t>({0, 0, 2, 4}),
                        .catch_up_one_in = draw.OneOf<uint64_t>({1, 1, 1, 2})};
  settings.snapshot_stall_one_in = draw.OneOf<uint64_t>({0, 1, 1, 1, 2});
  settings.join.enabled = settings.volume_faults = settings.auto_join();
  if (settings.auto_join() && settings.founders >= 3 && draw.OneIn(2)) {
    DrawReplacement(draw, &settings);
  }
  settings.priorities = DrawPriorities(draw, settings.founders + settings.spares);
  settings.config.apply_after_local_sync = draw.OneIn(8);
  if (draw.Below(5) < 2) DrawDistances(draw, &settings);
  return settings;
}

bool Settings::LimitsReplication() const {
  const server::LogBounds defaults;
  return config.log_bounds.message_bytes < defaults.message_bytes ||
         config.log_bounds.catchup_bytes < defaults.catchup_bytes;
}

std::string Settings::ToString() const {
  const server::LogBounds& log = config.log_bounds;
  std::string priority_digits;
  for (const auto& priority : priorities) priority_digits += priority ? StrCat(*priority) : "-";
  return StrCat("members=", founders, " election-ms=", config.election_timeout_ms,
                " pre-vote=", config.pre_vote, " snapshot-count=", config.snapshot_count,
                " catchup=", config.snapshot_catchup_entries, " segment=", log.segment_bytes,
                " message=", log.message_bytes, " inflight=", log.inflight_bytes,
                " uncommitted=", log.uncommitted_bytes, " quota=", config.quota_backend_bytes,
                " auto-join=", config.external_bootstrap,
                " replace-after=", FormatSeconds(join.replace_after),
                " priorities=", priority_digits, " auto-maintenance=", config.reclaims_space,
                " drift-ppm=", max_drift_ppm, " delay=", FormatSeconds(delays.max_delay),
                " stall=1/", delays.stall_one_in, " latency=", FormatSeconds(network_latency),
                " distance=", FormatSeconds(distances.longest),
                distances.unequal ? " unequal=1" : "", " sync=", FormatSeconds(disk.sync_time),
                " faults=", FormatSeconds(fault_time), backup ? " backup=1" : "",
                config.apply_after_local_sync ? " apply-after-local-sync=1" : "");
}

}  // namespace kvorum::sim
