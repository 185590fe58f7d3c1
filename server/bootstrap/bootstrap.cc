#include "server/bootstrap/bootstrap.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "server/bootstrap/applied_snapshot.h"
#include "server/bootstrap/etcd_directory.h"
#include "server/bootstrap/force_new_cluster.h"
#include "server/bootstrap/incomplete_backend.h"
#include "server/bootstrap/nearby_data.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/takeover_plan.h"
#include "server/bootstrap/verify_directory.h"
#include "server/membership/membership.h"
#include "server/metrics.h"
#include "wal/inspect.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

Status PrepareDirectories(Env& env, const DataPaths& paths) {
  RETURN_IF_ERROR(CreateDurableDirs(env, paths.snap), "cannot access data directory");
  RETURN_IF_ERROR(CreateDurableDirs(env, ParentDir(paths.wal)), "cannot access WAL directory");
  const std::string probe = JoinPath(paths.data, ".touch");
  const Status touched = env.WriteFile(probe, "");
  // A full disk is not an error yet: later steps free disk space and report how much is missing.
  if (!absl::IsResourceExhausted(touched)) {
    RETURN_IF_ERROR(touched, "cannot write to data directory");
    RETURN_IF_ERROR(env.RemoveFile(probe));
  }
  // An earlier start may have been killed before it synced the directories that it created. We may
  // lack the permission to sync the parent of the data directory.
  (void)env.SyncDir(ParentDir(paths.data));
  RETURN_IF_ERROR(env.SyncDir(paths.data));
  RETURN_IF_ERROR(env.SyncDir(paths.member));
  const std::string partial = paths.partial_checkpoint();
  if (env.Exists(partial)) RETURN_IF_ERROR(env.RemoveAll(partial));
  return wal::snap::RemovePartialFiles(env, paths.snap);
}

// Writes one AddNode entry per member, in ID order. Every initial member writes the same entries.
Status WriteInitialLog(const ClusterPlan& plan, wal::Wal& wal) {
  std::vector<LogEntry> entries;
  for (const MemberInfo& member : plan.members) {
    const raftpb::ConfChange change = AddVoter(member.id, EncodeMemberJson(member));
    entries.push_back({.type = EntryType::kConfChange,
                       .term = Term(1),
                       .index = Index(entries.size() + 1),
                       .data = SharedBytes(SerializeBounded(change))});
  }
  RETURN_IF_ERROR(wal.Append({.term = Term(1), .commit = Index(entries.size())}, entries));
  return wal.Sync();
}

Status WriteLog(Env& env, const DataPaths& paths, const wal::Options& options,
                const ClusterPlan& plan) {
  const auto created =
      wal::Wal::Create(env, paths.wal, {.node = plan.self, .cluster = plan.cluster}, options);
  RETURN_IF_ERROR(WithNextStep(created.status(), paths));
  wal::Wal& wal = **created;
  RETURN_IF_ERROR(plan.joins ? wal.Sync() : WriteInitialLog(plan, wal));
  return wal.Close();
}

Status CreateLog(const Config& config, Env& env, const DataPaths& paths,
                 const wal::Options& options, const PlanDeps& deps,
                 std::vector<MemberInfo>* remotes) {
  if (config.external_bootstrap) {
    return absl::FailedPreconditionError(StrCat("there is no WAL in ", paths.wal));
  }
  WarnOfNearbyData(env, paths.data);
  ASSIGN_OR_RETURN(const ClusterPlan plan, PlanCluster(config, deps));
  if (plan.joins) {
    *remotes = plan.members;
    std::erase_if(*remotes, [&](const MemberInfo& member) { return member.id == plan.self; });
  }
  return WriteLog(env, paths, options, plan);
}

// Returns true if a crash in CreateLog left a WAL without the hard state that commits the initial
// members. A torn write may have kept some of their entries, but the member would never apply them
// and so never campaign. For a joining member, a WAL with only its metadata is normal.
bool IsUnfinished(const Config& config, const wal::Replay& replay, const wal::WalSnapshot& start) {
  const auto is_initial = [](const LogEntry& entry) {
    return entry.type == EntryType::kConfChange && entry.term == Term(1);
  };
  return config.initial_cluster_state != "existing" && start.index == Index(0) &&
         replay.hard_state.empty() && std::ranges::all_of(replay.entries, is_initial);
}

Status FinishLog(const Config& config, wal::Wal& wal, const PlanDeps& deps, wal::Replay* replay) {
  ASSIGN_OR_RETURN(const ClusterPlan plan, PlanCluster(config, deps));
  if (replay->metadata != wal::Metadata{.node = plan.self, .cluster = plan.cluster}) {
    return absl::FailedPreconditionError(StrCat(
        "the WAL in ", DataPaths::Of(config).wal,
        " is incomplete and belongs to a different member than the one that --name and "
        "--initial-cluster describe. Correct these flags, or start with an empty data directory"));
  }
  return WriteInitialLog(plan, wal);
}

// Builds the in-memory Raft log. The ConfState comes from the backend, which is at least as recent
// as the snapshot. If the backend has applied nothing, the entries establish the ConfState.
StatusOr<std::unique_ptr<raft::MemoryStorage>> FillStorage(const wal::WalSnapshot& start,
                                                           const Membership& membership,
                                                           std::vector<LogEntry> entries) {
  auto storage = std::make_unique<raft::MemoryStorage>();
  auto snapshot = std::make_shared<raft::Snapshot>();
  snapshot->metadata = {
      .index = start.index, .term = start.term, .conf_state = membership.conf_state()};
  if (start.index > Index(0) || snapshot->metadata.conf_state.voters_size() > 0) {
    RETURN_IF_ERROR(storage->ApplySnapshot(std::move(snapshot)));
  }
  storage->Append(std::move(entries));
  return storage;
}

uint64_t LogBytesUpTo(const raft::MemoryStorage& storage, Index applied) {
  uint64_t bytes = 0;
  if (applied < storage.FirstIndex()) return bytes;
  const auto entries = storage.Entries(storage.FirstIndex(), applied + 1, raft::Config::kNoLimit);
  for (const LogEntry& entry : *entries) bytes += LogBytes(entry);
  return bytes;
}

// Performs only reads.
StatusOr<DirectoryState> VerifyExisting(Env& env, const DataPaths& paths) {
  // A running etcd does not take our directory lock, and its writes would look like corruption.
  if (wal::IsLocked(env, paths.wal)) {
    return absl::FailedPreconditionError(
        StrCat("failed to open WAL: ", paths.wal,
               ": fileutil: file already locked. Stop the server that is using this directory"));
  }
  RETURN_IF_ERROR(CheckEtcdDirectory(env, paths));
  return VerifyDataDirectory(env, paths);
}

// Performs only reads, and queries the versions of the peers.
StatusOr<TakeoverPlan> AcceptTakeover(const Config& config, Env& env, const DataPaths& paths,
                                      Peers* peers) {
  ASSIGN_OR_RETURN(TakeoverPlan plan,
                   PlanTakeover(env, paths, {.max_learners = config.max_learners}));
  const auto query = [peers](const Peers::Urls& urls, Duration timeout) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(peer::Versions versions, peers->QueryVersions(urls, timeout));
    return std::move(versions.server);
  };
  if (peers != nullptr) CheckRunningPeers(query, &plan);
  if (plan.obstacles.empty()) return plan;
  return absl::FailedPreconditionError(
      StrCat("cannot migrate the etcd data directory ", paths.data,
             ", which was not modified: ", absl::StrJoin(plan.obstacles, ". In addition, ")));
}

// Returns true if the backend's entries were applied by an etcd with other results. A 3.4 cluster
// keeps its version until all members are converted, so a crash does not lose that knowledge. At
// 3.5 and 3.6, the running member takes a snapshot in any case (server/jobs/downgrade_files.h).
bool AppliedByOlderEtcd(const std::optional<TakeoverPlan>& takeover, const Membership& membership) {
  if (takeover) return takeover->release < Release{.major = 3, .minor = 7};
  return membership.cluster_version().starts_with("3.4.");
}

// Rolls an incomplete backend back, and applies the entries that the backend lacks before the WAL's
// last snapshot record, if any.
Status RepairBackend(Env& env, const DataPaths& paths, const DirectoryState& state,
                     const CatchUp& catch_up) {
  if (state.missing && !catch_up) {
    return absl::FailedPreconditionError("the backend is older than the WAL");
  }
  if (state.rollback) RETURN_IF_ERROR(RollBackBackend(env, paths, state.identity, *state.rollback));
  if (!state.missing) return absl::OkStatus();
  const wal::WalSnapshot& after = state.missing->after;
  LOG_WARN(
      "the RocksDB backend is older than the last snapshot in the WAL; replaying the missing "
      "entries from earlier WAL segments",
      {"applied-index", after.index.value()}, {"snapshot-index", state.start.index.value()});
  const mvcc::StoreIdentity identity{.cluster = state.identity.cluster,
                                     .member = state.identity.node};
  ASSIGN_OR_RETURN(auto backend, OpenMemberStore(env, paths, identity, after, {}));
  return WithContext(catch_up(identity.member, std::move(backend), *state.missing),
                     "failed to replay the WAL into the RocksDB backend");
}

// On a full disk, the WAL has given up its preallocated space so that the backend could open. This
// reserves the space again before other programs use it.
void ReserveTail(const wal::Options& options, wal::Wal& wal) {
  if (wal.tail_bytes() + 1 >= options.segment_bytes) return;
  const Status reserved = wal.Reserve(options.segment_bytes - wal.tail_bytes() - 1);
  if (!reserved.ok()) LOG_WARN("not enough disk space to preallocate the WAL", {"error", reserved});
}

StatusOr<Recovered> Recover(const Config& config, Env& env, const DataPaths& paths,
                            wal::WalSnapshot start, const wal::Options& options,
                            const PlanDeps& deps, bool fresh,
                            const std::optional<TakeoverPlan>& takeover) {
  Recovered result;
  result.fresh = fresh;
  ASSIGN_OR_RETURN(auto opened, wal::OpenRepairing(env, paths.wal, start, options));
  wal::Replay& replay = opened.replay;
  if (IsUnfinished(config, replay, start)) {
    ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
    if (has_database && replay.entries.empty()) {
      return absl::FailedPreconditionError(StrCat("found the database ", paths.etcd_database(),
                                                  ", but no entries in the WAL in ", paths.wal,
                                                  ". ", kRestoreCutShort));
    }
    if (!has_database && !config.external_bootstrap) {
      RETURN_IF_ERROR(FinishLog(config, *opened.wal, deps, &replay));
      RETURN_IF_ERROR(opened.wal->Close());
      opened.wal.reset();
      ASSIGN_OR_RETURN(opened, wal::OpenRepairing(env, paths.wal, start, options));
    }
  }
  result.wal = std::move(opened.wal);
  result.identity = {.cluster = replay.metadata.cluster, .member = replay.metadata.node};
  ASSIGN_OR_RETURN(result.backend,
                   OpenMemberStore(env, paths, result.identity, start, replay.entries,
                                   takeover ? takeover->members : std::nullopt));
  RETURN_IF_ERROR(result.wal->EnableSyncMarks());
  ReserveTail(options, *result.wal);
  result.membership = std::make_unique<Membership>(replay.metadata.node, config.max_learners);
  RETURN_IF_ERROR(result.membership->Load(*result.backend));

  ASSIGN_OR_RETURN(const raft::EntryId store, AppliedTo(*result.backend));
  if (store.index > start.index && AppliedByOlderEtcd(takeover, *result.membership)) {
    ASSIGN_OR_RETURN(
        start, SnapshotAppliedState(env, paths, store, *result.membership, *result.wal, &replay));
  }
  result.snapshot_index = start.index;
  if (config.force_new_cluster && !fresh) {
    const ForceDeps force{.self = result.identity.member,
                          .cluster = result.identity.cluster,
                          .start = {.term = start.term, .index = start.index},
                          .applied = store,
                          .members = result.membership->Table(),
                          .peer_urls = config.initial_advertise_peer_urls};
    RETURN_IF_ERROR(ForceNewCluster(force, *result.wal, &replay));
  }
  result.written = replay.hard_state;
  ASSIGN_OR_RETURN(result.storage,
                   FillStorage(start, *result.membership, std::move(replay.entries)));
  HardState state = replay.hard_state;
  state.commit = std::max(state.commit, store.index);
  result.applied = store.index;
  result.storage->SetHardState(state);
  result.log_bytes = LogBytesUpTo(*result.storage, result.applied);
  LOG_INFO("recovered the Raft log from the WAL", {"snapshot-index", start.index.value()},
           {"applied-index", store.index.value()}, {"commit-index", state.commit.value()},
           {"last-index", result.storage->LastIndex().value()}, {"term", state.term.value()});
  return result;
}

wal::Options WalOptionsOf(const Config& config, Clock& clock) {
  wal::Options options;
  options.sync_marks = !config.unsafe_no_fsync;
  options.clock = &clock;
  options.segment_bytes = config.log_bounds.segment_bytes;
  options.on_fsync = [](Duration took) { wal_fsync_seconds.Observe(took); };
  options.on_write = [](Duration took, uint64_t bytes) {
    wal_write_seconds.Observe(took);
    wal_write_bytes.Add(static_cast<int64_t>(bytes));
  };
  return options;
}

}  // namespace

Status CreateMemberLog(const Config& config, Env& env, Clock& clock, const ClusterPlan& plan) {
  const DataPaths paths = DataPaths::Of(config);
  RETURN_IF_ERROR(WithNextStep(PrepareDirectories(env, paths), paths));
  return WriteLog(env, paths, WalOptionsOf(config, clock), plan);
}

StatusOr<Recovered> Bootstrap(const Config& config, Env& env, Clock& clock, Peers* peers,
                              const CatchUp& catch_up) {
  const DataPaths paths = DataPaths::Of(config);
  const bool fresh = !wal::Exists(env, paths.wal);
  DirectoryState state;
  if (fresh) {
    RETURN_IF_ERROR(WithNextStep(VerifyNoDataWithoutWal(env, paths), paths));
  } else {
    StatusOr<DirectoryState> verified = VerifyExisting(env, paths);
    RETURN_IF_ERROR(WithNextStep(verified.status(), paths));
    state = *std::move(verified);
  }
  std::optional<TakeoverPlan> takeover;
  if (state.takes_over) {
    StatusOr<TakeoverPlan> plan = AcceptTakeover(config, env, paths, peers);
    RETURN_IF_ERROR(WithNextStep(plan.status(), paths));
    takeover = *std::move(plan);
  }
  RETURN_IF_ERROR(WithNextStep(PrepareDirectories(env, paths), paths));
  RETURN_IF_ERROR(WithNextStep(RepairBackend(env, paths, state, catch_up), paths));
  const wal::Options options = WalOptionsOf(config, clock);
  const PlanDeps deps{.peers = peers, .clock = &clock};
  std::vector<MemberInfo> remotes;
  if (fresh) RETURN_IF_ERROR(CreateLog(config, env, paths, options, deps, &remotes));
  StatusOr<Recovered> recovered =
      Recover(config, env, paths, state.start, options, deps, fresh, takeover);
  RETURN_IF_ERROR(WithNextStep(recovered.status(), paths));
  recovered->remotes = std::move(remotes);
  return recovered;
}

}  // namespace kvorum::server
