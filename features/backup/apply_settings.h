#pragma once
// Selects the settings of a member that its segments record. A new setting that changes the result
// of an entry belongs here, or a restore differs from the cluster.

#include <chrono>

#include "features/backup/format/segment.h"
#include "server/config.h"
#include "server/lease/lessor.h"

namespace kvorum::backup {

inline ApplySettings ApplySettingsOf(const server::Config& config) {
  const std::chrono::milliseconds heartbeat(config.heartbeat_interval_ms);
  return {.min_lease_ttl_seconds = server::MinLeaseTtlSeconds(config.election_ticks(), heartbeat),
          .max_learners = config.max_learners};
}

}  // namespace kvorum::backup
