#pragma once
// Decides, without writing, whether kvorum can continue as the member of an etcd data directory
// (etcd_directory.h). A start and `kvorum --preflight` run the same checks.
//
// Converted members end with identical data, even if they stopped at different indexes:
//   1. kvorum never applies an entry up to a member's consistent index. A member that lacks such an
//      entry receives a snapshot (applied_snapshot.h).
//   2. The later entries in every member's WAL, committed or not, are checked to have the same
//      result in kvorum as in the etcd that may have applied them (unapplied_entries.h).

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/release.h"
#include "base/status.h"
#include "server/datadir/data_paths.h"
#include "server/member.h"
#include "server/membership/etcd_releases.h"
#include "server/membership/member_table.h"

namespace kvorum::server {

struct TakeoverOptions {
  int64_t max_learners = 1;
  // If true, etcd is running, so the entries that it has yet to apply are not judged. Its writes
  // can cause a spurious DataLoss error.
  bool running = false;
};

struct TakeoverPlan {
  Release release;  // The oldest minor release that may have run in the cluster.
  // The members as of the consistent index, if they must replace those in the bbolt file.
  std::optional<MemberTable> members;
  std::vector<MemberInfo> peers;  // The other members, as of the last entry in the WAL.
  ClusterUsage usage;
  // Each states a reason against the takeover, and its remedy.
  std::vector<std::string> obstacles;
};

// Returns the error of CheckRelease for an unsupported release, and DataLoss for a damaged file.
StatusOr<TakeoverPlan> PlanTakeover(Env& env, const DataPaths& paths,
                                    const TakeoverOptions& options);

// Returns the server version of the member at the peer URLs, within the timeout for each URL.
using QueryPeerVersion =
    std::function<StatusOr<std::string>(const std::vector<std::string>&, Duration)>;
// Adds an obstacle for each running peer that kvorum cannot share the cluster with. Ignores peers
// that do not respond within a second; the transport rejects etcd 3.4 if it starts later.
void CheckRunningPeers(const QueryPeerVersion& query, TakeoverPlan* plan);

}  // namespace kvorum::server
