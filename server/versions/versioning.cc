#include "server/versions/versioning.h"

#include <utility>

#include "server/membership/initial_cluster.h"

namespace kvorum::server {
namespace {

bool JoinsCluster(const Config& config) { return config.initial_cluster_state == "existing"; }

bool FoundsAlone(const Config& config) {
  const StatusOr<InitialCluster> listed = ParseInitialCluster(config.initial_cluster);
  return !JoinsCluster(config) && listed.ok() && listed->size() == 1;
}

std::optional<uint64_t> QuotaOf(const Config& config) {
  if (config.quota_backend_bytes < 0) return std::nullopt;
  return EffectiveQuotaBytes(config.quota_backend_bytes);
}

}  // namespace

Versioning::Versioning(const Deps& deps)
    : deps_(deps),
      older_entries_(*deps.state, [this] { differences_.RunSoon(); }),
      monitor_(deps.members),
      downgrade_monitor_(deps.members, deps.config->downgrade_check_time),
      older_cluster_({.joins = deps.has_peers && JoinsCluster(*deps.config),
                      .env = deps.env,
                      .member_dir = DataPaths::Of(*deps.config).member,
                      .members = deps.members,
                      .auth = &deps.state->auth(),
                      .entries = &older_entries_,
                      .corruption = deps.corruption}),
      gate_({.alone = !deps.has_peers || FoundsAlone(*deps.config),
             .joins = JoinsCluster(*deps.config),
             .members = deps.members,
             .has_joined = [this] { return older_cluster_.passed(); }}),
      differences_({.members = deps.members,
                    .entries = &older_entries_,
                    .conditions = deps.conditions,
                    .corruption = deps.corruption}),
      snap_db_({.env = deps.env,
                .clock = deps.clock,
                .paths = DataPaths::Of(*deps.config),
                .keep = deps.config->keep_snap_db,
                .on_stop = deps.config->snap_db_on_stop,
                .quota_bytes = QuotaOf(*deps.config),
                .membership = &deps.state->membership(),
                .store = &deps.state->store(),
                .wal = &deps.state->wal_progress(),
                .snapshots = deps.snapshots,
                .conditions = deps.conditions,
                .save = [this](WalStage::LocalSnapshot own) { deps_.wal->Push(std::move(own)); },
                .request_commit = [this] { deps_.apply->RequestCommit(); },
                .committed = [this] { return deps_.members.raft->committed(); },
                .applied =
                    [this] {
                      return raft::EntryId{.term = deps_.apply->term(),
                                           .index = deps_.apply->applied()};
                    }}) {}

void Versioning::AddMonitors(JobStage& timers) {
  timers.Add(monitor_);
  timers.Add(differences_);
  timers.Add(downgrade_monitor_);
}

}  // namespace kvorum::server
