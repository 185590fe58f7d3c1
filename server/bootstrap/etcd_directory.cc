#include "server/bootstrap/etcd_directory.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/files/copy_file.h"
#include "base/files/unused_path.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/copy_log.h"
#include "server/bootstrap/restored_directory.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kReleases[] = {"3.6.", "3.7."};

// Returns the path that the backup of etcd's files has until it is complete.
std::string UnfinishedOriginal(const DataPaths& paths) {
  return JoinPath(paths.member, "etcd-original.tmp");
}

}  // namespace

StatusOr<raft::EntryId> PlaceInLog(const std::string& database, raft::EntryId applied,
                                   const wal::WalSnapshot& start,
                                   std::span<const LogEntry> entries) {
  if (applied.index == start.index) return raft::EntryId{.term = start.term, .index = start.index};
  const auto entry = std::ranges::find(entries, applied.index, &LogEntry::index);
  // A recently created bbolt file may not record a term yet.
  if (entry != entries.end() && (applied.term == Term(0) || entry->term == applied.term)) {
    return raft::EntryId{.term = entry->term, .index = entry->index};
  }
  return absl::FailedPreconditionError(StrCat(
      "the database ", database, " has applied entry ", applied.index.value(), " of term ",
      applied.term.value(), ", but the WAL, which begins after index ", start.index.value(),
      " and ends at index ", start.index.value() + entries.size(),
      ", does not contain that entry: one of the two is out of date or belongs to another member. ",
      kRestoreCutShort));
}

Status CheckRelease(const mvcc::boltfile::DatabaseSummary& head, const std::string& database) {
  // etcd records the storage version a few seconds after the cluster version.
  const std::string& version =
      head.storage_version.empty() ? head.cluster_version : head.storage_version;
  for (const std::string_view release : kReleases) {
    if (version.starts_with(release)) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(StrCat(
      database, " was written by ", version.empty() ? "an unknown release" : "etcd " + version,
      "; kvorum can migrate only data directories of etcd 3.6 and 3.7. Upgrade the directory with "
      "one of those releases first, or restore a snapshot into a new directory. The directory was "
      "not modified. ",
      kRestoreCutShort));
}

Status CheckEtcdDirectory(Env& env, const DataPaths& paths) {
  const std::string database = paths.etcd_database();
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(database));
  if (!has_database || !wal::Exists(env, paths.wal)) return absl::OkStatus();
  if (mvcc::CurrentStoreDir(env, paths.member).ok()) return absl::OkStatus();
  const auto head = mvcc::boltfile::ReadDatabaseSummary(env, database);
  // A later read may succeed, and the takeover would then skip this check.
  if (absl::IsInternal(head.status())) return WithContext(head.status(), "cannot read " + database);
  // Later checks report a damaged file. The file of a restored snapshot may have any version.
  if (!head.ok()) return absl::OkStatus();
  const Status followed = CheckRelease(*head, database);
  if (followed.ok()) return followed;
  ASSIGN_OR_RETURN(const auto records, wal::ValidSnapshotEntries(env, paths.wal));
  const wal::WalSnapshot start = wal::FurthestSnapshot(records);
  const StatusOr<wal::Replay> log = wal::ReadLog(env, paths.wal, start);
  if (log.ok()) {
    ASSIGN_OR_RETURN(const auto additions,
                     ReadRestoredMembers(env, paths, start, !log->entries.empty()));
    if (!additions.empty()) return absl::OkStatus();
  }
  return followed;
}

StatusOr<std::unique_ptr<mvcc::Backend>> TakeOverEtcdDirectory(Env& env, const DataPaths& paths,
                                                               const mvcc::StoreIdentity& identity,
                                                               const wal::WalSnapshot& start,
                                                               std::span<const LogEntry> entries) {
  LOG_INFO("migrating an etcd data directory", {"path", paths.etcd_database()});
  mvcc::boltfile::ImportOptions options;
  options.database = paths.etcd_database();
  options.store = {.env = &env, .member_dir = paths.member, .identity = identity};
  options.number = start.index.value();
  ASSIGN_OR_RETURN(const auto head, mvcc::boltfile::ReadDatabaseSummary(env, options.database));
  const raft::EntryId applied{.term = head.position.term, .index = head.position.index};
  ASSIGN_OR_RETURN(const raft::EntryId place,
                   PlaceInLog(options.database, applied, start, entries));
  options.position = {.index = place.index, .term = place.term};
  ASSIGN_OR_RETURN(mvcc::boltfile::ImportedStore imported, mvcc::boltfile::ImportDatabase(options));
  imported.backend.reset();
  const std::string original = UnfinishedOriginal(paths);
  RETURN_IF_ERROR(env.RemoveAll(original));
  if (const Status kept = CopyLog(env, paths, JoinPath(original, "member")); !kept.ok()) {
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
    (void)env.RemoveAll(original);
    return kept;
  }
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, options.number));
  RETURN_IF_ERROR(mvcc::VerifyStoreDir(options.store));
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  RETURN_IF_ERROR(FinishTakeover(env, paths));
  LOG_INFO("migrated an etcd data directory", {"applied-index", place.index.value()});
  return mvcc::OpenStoreDir(options.store);
}

bool IsTakeoverUnfinished(Env& env, const DataPaths& paths) {
  return env.Exists(UnfinishedOriginal(paths));
}

Status FinishTakeover(Env& env, const DataPaths& paths) {
  const std::string unfinished = UnfinishedOriginal(paths);
  ASSIGN_OR_RETURN(const bool is_unfinished, env.CheckExists(unfinished));
  if (!is_unfinished) return absl::OkStatus();
  const std::string snap = JoinPath(unfinished, "member/snap");
  const std::string kept = JoinPath(snap, "db");
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  // If the original was moved before a crash, a newer snap/db must not overwrite it.
  ASSIGN_OR_RETURN(const bool moved, env.CheckExists(kept));
  if (has_database && !moved) {
    RETURN_IF_ERROR(MoveFile(env, paths.etcd_database(), kept));
    RETURN_IF_ERROR(env.SyncDir(paths.snap));
  }
  // An earlier backup exists if etcd has run on this directory again since the last migration.
  ASSIGN_OR_RETURN(const std::string original,
                   UnusedPath(env, JoinPath(paths.member, "etcd-original"), "-"));
  RETURN_IF_ERROR(env.Rename(unfinished, original));
  RETURN_IF_ERROR(env.SyncDir(paths.member));
  LOG_INFO("kept etcd's original files; remove them when they are no longer needed",
           {"path", original});
  return absl::OkStatus();
}

}  // namespace kvorum::server
