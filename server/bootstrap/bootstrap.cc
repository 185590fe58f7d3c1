#include "server/bootstrap/bootstrap.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "server/bootstrap/force_new_cluster.h"
#include "server/bootstrap/forced_snapshot.h"
#include "server/bootstrap/nearby_data.h"
#include "server/bootstrap/next_step.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"
#include "server/membership/membership.h"
#include "server/metrics.h"
#include "server/takeover/applied_snapshot.h"
#include "server/takeover/takeover_plan.h"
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
  // Likewise, a power loss must not bring back an obsolete snap/db that such a start has removed.
  RETURN_IF_ERROR(env.SyncDir(paths.snap));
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

Status WriteLog(const Config& config, Env& env, const DataPaths& paths, const wal::Options& options,
                const ClusterPlan& plan) {
  RETURN_IF_ERROR(WithNextStep(
      RemoveFormerState(env, paths.member, config.extension_files, NewHistory::kNewWal), paths));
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
  return WriteLog(config, env, paths, options, plan);
}

// Completes a WAL whose creation was interrupted.
Status FinishLog(const Config& config, Env& env, const DirectoryFacts& facts,
                 const wal::Options& options, const PlanDeps& deps) {
  ASSIGN_OR_RETURN(const ClusterPlan plan, PlanCluster(config, deps));
  if (facts.wal->identity != wal::Metadata{.node = plan.self, .cluster = plan.cluster}) {
    return absl::FailedPreconditionError(StrCat(
        "the WAL in ", facts.paths.wal,
        " is incomplete and belongs to a different member than the one that --name and "
        "--initial-cluster describe. Correct these flags, or start with an empty data directory"));
  }
  ASSIGN_OR_RETURN(const auto opened, wal::OpenRepairing(env, facts.paths.wal, {}, options));
  RETURN_IF_ERROR(WriteInitialLog(plan, *opened.wal));
  return opened.wal->Close();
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

// Inspects the directory and, before a takeover, queries the versions of the peers.
DirectoryFacts GatherFacts(const Config& config, Env& env, const DataPaths& paths, Peers* peers) {
  DirectoryFacts facts = InspectDirectory(env, paths, {.max_learners = config.max_learners});
  const auto query = [peers](const Peers::Urls& urls, Duration timeout) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(peer::Versions versions, peers->QueryVersions(urls, timeout));
    return std::move(versions.server);
  };
  if (peers != nullptr && facts.database && facts.database->takeover) {
    CheckRunningPeers(query, &*facts.database->takeover);
  }
  return facts;
}

// Returns true if the backend's entries were applied by an etcd with other results. A 3.4 cluster
// keeps its version until all members are converted, so a crash does not lose that knowledge. At
// 3.5 and 3.6, the running member takes a snapshot in any case (server/versions/snap_db_keeper.h).
bool AppliedByOlderEtcd(const DirectoryFacts& facts, const Membership& membership) {
  if (facts.database && facts.database->takeover) {
    return facts.database->takeover->release < Release{.major = 3, .minor = 7};
  }
  return membership.cluster_version().starts_with("3.4.");
}

// Obtains the backend, and applies the entries that it lacks before the WAL's last snapshot record.
StatusOr<std::unique_ptr<mvcc::Backend>> RecoverBackend(Env& env, const DirectoryFacts& facts,
                                                        const StartPlan& plan,
                                                        const mvcc::StoreIdentity& identity,
                                                        const CatchUp& catch_up) {
  if (!plan.missing) return OpenPlannedBackend(env, facts, plan, identity);
  if (!catch_up) return absl::FailedPreconditionError("the backend is older than the WAL");
  ASSIGN_OR_RETURN(auto backend, OpenPlannedBackend(env, facts, plan, identity));
  LOG_WARN(
      "the RocksDB backend is older than the last snapshot in the WAL; replaying the missing "
      "entries from earlier WAL segments",
      {"applied-index", plan.missing->after.index.value()},
      {"snapshot-index", facts.wal->start.index.value()});
  RETURN_IF_ERROR(catch_up(identity.member, std::move(backend), *plan.missing),
                  "failed to replay the WAL into the RocksDB backend");
  return OpenCurrentBackend(env, facts.paths, identity);
}

// Reads the entries after `start`, but the data of only those after `applied`.
StatusOr<wal::Replay> ReadUnapplied(Env& env, const DataPaths& paths, const wal::WalSnapshot& start,
                                    Index applied) {
  return wal::ReadLog(env, paths.wal, start,
                      [applied](const LogEntry& entry) { return entry.index > applied; });
}

StatusOr<Recovered> Recover(const Config& config, Env& env, const DirectoryFacts& facts,
                            const StartPlan& plan, wal::Options options, const CatchUp& catch_up) {
  const DataPaths& paths = facts.paths;
  wal::WalSnapshot start = facts.wal ? facts.wal->start : wal::WalSnapshot();
  Recovered result;
  result.fresh = !facts.wal;
  // etcd, or a member with a higher memory limit, can leave more entries than fit in memory, and a
  // backend that catches up needs that memory first. Only the unapplied entries are then loaded.
  const bool loads_later =
      plan.missing || (facts.wal && facts.wal->log_bytes > config.log_bounds.snapshot_bytes);
  if (loads_later) options.keep_data = [](const LogEntry&) { return false; };
  ASSIGN_OR_RETURN(auto opened, wal::OpenRepairing(env, paths.wal, start, options));
  wal::Replay& replay = opened.replay;
  result.wal = std::move(opened.wal);
  result.identity = {.cluster = replay.metadata.cluster, .member = replay.metadata.node};
  if (plan.action == StartAction::kImport) {
    RETURN_IF_ERROR(
        RemoveFormerState(env, paths.member, config.extension_files, NewHistory::kRestore));
  }
  ASSIGN_OR_RETURN(result.backend, RecoverBackend(env, facts, plan, result.identity, catch_up));
  RETURN_IF_ERROR(result.wal->EnableSyncMarks());
  result.membership = std::make_unique<Membership>(replay.metadata.node, config.max_learners);
  RETURN_IF_ERROR(result.membership->Load(*result.backend));

  ASSIGN_OR_RETURN(const raft::EntryId store, AppliedTo(*result.backend));
  if (loads_later) {
    ASSIGN_OR_RETURN(replay, ReadUnapplied(env, paths, start, store.index));
  }
  if (store.index > start.index && AppliedByOlderEtcd(facts, *result.membership)) {
    ASSIGN_OR_RETURN(
        start, SnapshotAppliedState(env, paths, store, *result.membership, *result.wal, &replay));
  }
  result.snapshot_index = start.index;
  if (config.force_new_cluster && !result.fresh) {
    const ForceDeps force{.self = result.identity.member,
                          .cluster = result.identity.cluster,
                          .start = {.term = start.term, .index = start.index},
                          .applied = store,
                          .members = result.membership->Table(),
                          .peer_urls = config.initial_advertise_peer_urls};
    RETURN_IF_ERROR(ForceNewCluster(force, *result.wal, &replay));
    RETURN_IF_ERROR(StateFile(env, paths.member, kLostEntriesFile).Remove());
  }
  result.written = replay.hard_state;
  // The Raft log begins after the entries that were not loaded, as it would after a snapshot.
  const bool skips = loads_later && store.index > start.index;
  if (skips) {
    start = {.index = store.index, .term = replay.entries[store.index - start.index - 1].term};
  }
  ASSIGN_OR_RETURN(result.storage,
                   FillStorage(start, *result.membership, std::move(replay.entries)));
  HardState state = replay.hard_state;
  state.commit = std::max(state.commit, store.index);
  result.applied = store.index;
  result.storage->SetHardState(state);
  result.log_bytes = LogBytesUpTo(*result.storage, result.applied);
  if (skips) result.log_bytes = facts.wal->log_bytes;  // This makes a snapshot due.
  LOG_INFO("recovered the Raft log from the WAL", {"snapshot-index", result.snapshot_index.value()},
           {"applied-index", store.index.value()}, {"commit-index", state.commit.value()},
           {"last-index", result.storage->LastIndex().value()}, {"term", state.term.value()});
  return result;
}

// Returns true if the membership has no other member, and no unapplied entry can add one.
bool IsOnlyMember(const Recovered& member) {
  const MemberTable table = member.membership->Table();
  if (table.members.size() != 1 || !table.members.contains(member.identity.member)) return false;
  const Index last = member.storage->LastIndex();
  if (member.applied >= last) return true;
  const auto entries =
      member.storage->Entries(member.applied + 1, last + 1, raft::Config::kNoLimit);
  return entries && !std::ranges::contains(*entries, EntryType::kConfChange, &LogEntry::type);
}

// Like Recover, for --force-new-cluster with a revision bump. The forced snapshot requires a
// current backend, so the files are first recovered as by a start without the flag.
StatusOr<Recovered> RecoverWithBump(const Config& config, Env& env, const DirectoryFacts& facts,
                                    const StartPlan& plan, const wal::Options& options,
                                    const CatchUp& catch_up) {
  Config unforced = config;
  unforced.force_new_cluster = false;
  ASSIGN_OR_RETURN(Recovered former, Recover(unforced, env, facts, plan, options, catch_up));
  const bool removes_members = !IsOnlyMember(former);
  RETURN_IF_ERROR(former.wal->Close());
  former.backend.reset();
  former.storage.reset();
  if (removes_members) {
    const uint64_t bump = config.force_new_cluster_bump_revision;
    RETURN_IF_ERROR(CheckForcedSnapshot(env, facts.paths, Revision(0), bump));
    ASSIGN_OR_RETURN(const WalFacts log, InspectWal(env, facts.paths));
    const ForcedSnapshotOptions forced{.identity = former.identity,
                                       .last = log.last,
                                       .bump_revision = bump,
                                       .catch_up = catch_up,
                                       .before_commit = absl::OkStatus};
    ASSIGN_OR_RETURN(const std::string copy, WriteForcedSnapshot(config, env, forced));
    LOG_WARN("--force-new-cluster has removed all other members, and has bumped the revision",
             {"copy", copy}, {"bump-revision", bump});
  }
  const DirectoryFacts current = GatherFacts(config, env, facts.paths, /*peers=*/nullptr);
  const StartPlan next = PlanStart(current, config);
  RETURN_IF_ERROR(next.refusal);
  return Recover(config, env, current, next, options, catch_up);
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
  return WriteLog(config, env, paths, WalOptionsOf(config, clock), plan);
}

StatusOr<Recovered> Bootstrap(const Config& config, Env& env, Clock& clock, Peers* peers,
                              const CatchUp& catch_up) {
  const DataPaths paths = DataPaths::Of(config);
  // A running etcd does not take our directory lock, and its writes would look like corruption.
  if (wal::IsLocked(env, paths.wal)) {
    return absl::FailedPreconditionError(
        StrCat("failed to open WAL: ", paths.wal,
               ": fileutil: file already locked. Stop the server that is using this directory"));
  }
  const DirectoryFacts facts = GatherFacts(config, env, paths, peers);
  const StartPlan plan = PlanStart(facts, config);
  RETURN_IF_ERROR(plan.refusal);
  LOG_INFO("inspected the data directory", {"data-dir", paths.data}, {"plan", NameOf(plan.action)});
  RETURN_IF_ERROR(WithNextStep(PrepareDirectories(env, paths), paths));
  const wal::Options options = WalOptionsOf(config, clock);
  std::vector<MemberInfo> remotes;
  const PlanDeps deps{.peers = peers, .clock = &clock};
  if (!facts.wal) RETURN_IF_ERROR(CreateLog(config, env, paths, options, deps, &remotes));
  if (plan.finishes_wal) {
    RETURN_IF_ERROR(WithNextStep(FinishLog(config, env, facts, options, deps), paths));
  }
  const bool bumps =
      config.force_new_cluster && config.force_new_cluster_bump_revision > 0 && facts.wal;
  StatusOr<Recovered> recovered = bumps
                                      ? RecoverWithBump(config, env, facts, plan, options, catch_up)
                                      : Recover(config, env, facts, plan, options, catch_up);
  const Status status = WithNextStep(recovered.status(), paths);
  // The Helm chart and the manual's procedure pass the flag to only one start.
  if (bumps) RETURN_IF_ERROR(status, "the next attempt needs --force-new-cluster again");
  RETURN_IF_ERROR(status);
  recovered->remotes = std::move(remotes);
  return recovered;
}

}  // namespace kvorum::server
