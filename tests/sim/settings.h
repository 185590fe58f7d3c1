#pragma once
// The settings of one run, all drawn from its seed. Limits are often tiny, so that rare branches
// run in most seeds. Each seed also enables only some kinds of faults, because one kind can hide
// the effects of another ("swarm testing").

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "features/join/options.h"
#include "server/config.h"
#include "tests/sim/disk.h"
#include "tests/sim/draw.h"
#include "tests/sim/network.h"
#include "tests/sim/scheduler/seeded_scheduler.h"
#include "tests/sim/unsynced_records.h"

namespace kvorum::sim {

struct Settings {
  static Settings From(Draw& draw);
  // Returns the settings as one line for the trace.
  std::string ToString() const;
  // Returns true if the limits are so small that clients can write faster than a member catches up.
  bool LimitsReplication() const;
  bool auto_join() const { return config.external_bootstrap; }
  bool replaces_hosts() const { return join.replaces_dead_members(); }
  // Returns the --leader-priority that counts for the node.
  uint32_t PriorityOf(size_t node) const { return priorities[node].value_or(1); }

  size_t founders = 0;  // The members of the initial cluster.
  size_t spares = 0;    // Nodes that can be added later.
  int64_t max_drift_ppm = 0;
  server::Config config;  // Each node adds its name and URLs.
  join::Options join;
  // By node. A node without one lacks the feature, like etcd.
  std::vector<std::optional<uint32_t>> priorities;
  SchedulingDelays delays;
  Duration network_latency{0};  // The maximum that a healthy link adds to its distance.
  Distances distances;
  PacketLoss background_loss;  // Applies to all links while faults are injected.
  DiskSettings disk;
  bool backup = false;  // Whether the members run the continuous backup.

  bool faults_during_bootstrap = false;
  Duration fault_time{0};      // How long faults are injected.
  Duration fault_interval{0};  // The mean time between two faults.
  bool volume_faults = false;  // See VolumeFaults.
  WalTears wal_tears;          // Applies to all disks while faults are injected.
  // The Raft loop stalls when one in so many snapshots arrives or is installed, or never if 0.
  uint64_t snapshot_stall_one_in = 0;
};

}  // namespace kvorum::sim
