#include "server/bootstrap/open_store.h"

#include "base/check.h"
#include "base/files/missing_space.h"
#include "base/files/unused_path.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/forced_snapshot.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/bootstrap/restored_directory.h"
#include "server/takeover/etcd_directory.h"
#include "server/takeover/etcd_files.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

// The free disk space required to open a backend. RocksDB rewrites its MANIFEST and OPTIONS files
// when it opens. If that fails halfway, the leftovers use up space, and the next attempt fails at a
// different point.
constexpr uint64_t kOpenBytes = 1 << 20;

StatusOr<uint64_t> ReadNumber(mvcc::Backend& backend, std::string_view key) {
  ASSIGN_OR_RETURN(const auto bytes, backend.Get(mvcc::Bucket::kMeta, key));
  if (!bytes) return 0;
  if (bytes->size() != sizeof(uint64_t)) {
    return absl::DataLossError(StrCat("the backend record ", key, " is not a 64-bit integer"));
  }
  return ReadBigEndian64(*bytes);
}

Status KeepStore(Env& env, const DirectoryFacts& facts, const std::string& dir) {
  const DataPaths& paths = facts.paths;
  const bool current = facts.backend && facts.backend->dir && facts.backend->dir->path == dir;
  if (!current) return mvcc::KeepOrphanedStore(env, dir);
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  ASSIGN_OR_RETURN(const uint64_t database_bytes, EtcdDatabaseBytes(env, paths));
  RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, database_bytes),
                  "cannot build the RocksDB backend from " + paths.etcd_database());
  RETURN_IF_ERROR(DisownEtcdDatabase(env, paths));
  ASSIGN_OR_RETURN(const std::string kept,
                   UnusedPath(env, JoinPath(paths.member, kReplacedStore), "-"));
  RETURN_IF_ERROR(env.Rename(dir, kept));
  LOG_WARN(
      "the bbolt file was modified after kvorum last ran and replaces the RocksDB backend; "
      "the old backend is kept, so remove it when it is no longer needed",
      {"database", paths.etcd_database()}, {"path", kept});
  return env.SyncDir(paths.member);
}

// Deletes the `.snap` file of a forced snapshot that was never committed. To PlanBackendRollback,
// it would prove that the WAL has lost entries. REQUIRES: an intact backend matches the WAL.
Status RemoveAbandonedSnapFile(Env& env, const DataPaths& paths, Term term) {
  const std::string name = wal::snap::SnapName(ForcedSnapshotTerm(term), Index(0));
  const std::string prefix = name.substr(0, name.find('-') + 1);
  for (const std::string& file : env.List(paths.snap).value_or(std::vector<std::string>())) {
    if (!file.starts_with(prefix) || !file.ends_with(".snap")) continue;
    RETURN_IF_ERROR(env.RemoveAll(JoinPath(paths.snap, file)));
    RETURN_IF_ERROR(env.SyncDir(paths.snap));
  }
  return absl::OkStatus();
}

// Moves aside or deletes the parts that the plan does not use. This precedes the building of a new
// backend, because the disk may not have space for both.
Status ClearUnusedParts(Env& env, const DirectoryFacts& facts, const StartPlan& plan) {
  const DataPaths& paths = facts.paths;
  const bool installs = plan.action == StartAction::kInstall;
  RETURN_IF_ERROR(RemoveReceivedSnapshots(
      env, paths, [&](Index index) { return !installs || index != facts.received->index; }));
  if (plan.action == StartAction::kOpen) {
    RETURN_IF_ERROR(RemoveAbandonedSnapFile(env, paths, facts.wal->hard_state.term));
  }
  for (const std::string& dir : plan.kept_stores) RETURN_IF_ERROR(KeepStore(env, facts, dir));
  if (plan.adopts_database && (plan.uses_backend() || installs)) {
    RETURN_IF_ERROR(AdoptEtcdDatabase(env, paths));
  }
  RETURN_IF_ERROR(plan.uses_backend() ? FinishTakeover(env, paths)
                                      : mvcc::DisownStoreDir(env, paths.member));
  // The other actions may build the backend in an empty directory that the operator has prepared.
  if (plan.uses_backend() || installs) {
    RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  }
  if (plan.deletes_database) return RemoveEtcdDatabase(env, paths);
  return facts.database ? absl::OkStatus() : DisownEtcdDatabase(env, paths);
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> OpenPlannedBackend(Env& env, const DirectoryFacts& facts,
                                                            const StartPlan& plan,
                                                            const mvcc::StoreIdentity& identity) {
  const DataPaths& paths = facts.paths;
  CHECK(plan.action != StartAction::kRefuse);
  if (plan.rollback) {
    RETURN_IF_ERROR(RollBackBackend(env, paths, facts.wal->identity, *plan.rollback));
  }
  RETURN_IF_ERROR(ClearUnusedParts(env, facts, plan));
  switch (plan.action) {
    case StartAction::kOpen:
    case StartAction::kRollBack:
      return OpenCurrentBackend(env, paths, identity);
    case StartAction::kInstall: {
      const Index index = facts.received->index;
      LOG_INFO("Recovering from snapshot backend", {"snapshot-index", index.value()});
      return InstallReceivedDatabase(env, paths, identity, index);
    }
    case StartAction::kImport:
      return ImportRestoredDatabase(env, paths, identity, facts.wal->start, *facts.wal->founders,
                                    facts.database->prebuilt, plan.adopts_database);
    case StartAction::kTakeOver: {
      const DatabaseFacts& database = *facts.database;
      return TakeOverEtcdDirectory(env, paths, identity, facts.wal->start.index, *database.applied,
                                   database.takeover ? database.takeover->members : std::nullopt,
                                   plan.adopts_database);
    }
    case StartAction::kCreate:
    case StartAction::kReplay:
    case StartAction::kRefuse:
      break;
  }
  RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, kOpenBytes),
                  "cannot create the RocksDB backend");
  ASSIGN_OR_RETURN(
      auto backend,
      mvcc::CreateStoreDir({.env = &env, .member_dir = paths.member, .identity = identity}, 0));
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, 0));
  return backend;
}

StatusOr<std::unique_ptr<mvcc::Backend>> OpenCurrentBackend(Env& env, const DataPaths& paths,
                                                            const mvcc::StoreIdentity& identity) {
  RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, kOpenBytes), "cannot open the RocksDB backend");
  return mvcc::OpenStoreDir({.env = &env, .member_dir = paths.member, .identity = identity});
}

StatusOr<raft::EntryId> AppliedTo(mvcc::Backend& backend) {
  ASSIGN_OR_RETURN(const uint64_t index, ReadNumber(backend, mvcc::kConsistentIndexKey));
  ASSIGN_OR_RETURN(const uint64_t term, ReadNumber(backend, mvcc::kTermKey));
  return raft::EntryId{.term = Term(term), .index = Index(index)};
}

}  // namespace kvorum::server
