#include "server/takeover/etcd_directory.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/files/copy_file.h"
#include "base/files/missing_space.h"
#include "base/files/unused_path.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store.h"
#include "server/takeover/bolt_backend.h"
#include "server/takeover/copy_log.h"
#include "server/takeover/etcd_files.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

constexpr Release kOldestConvertible{.major = 3, .minor = 4};
constexpr Release kNewestConvertible{.major = 3, .minor = 7};

// Returns the path that the backup of etcd's files has until it is complete.
std::string UnfinishedOriginal(const DataPaths& paths) {
  return JoinPath(paths.member, "etcd-original.tmp");
}

// The received file has the member list of an older release, and `snap/db` could not be kept.
Status CheckNoPendingSnapshot(Env& env, const DataPaths& paths, Index applied) {
  ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
  if (own) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(paths.snap));
  for (const std::string& name : names) {
    // The names have a fixed width, so they sort by index.
    if (!name.ends_with(".snap.db") || name <= wal::snap::SnapDbName(applied)) continue;
    return absl::FailedPreconditionError(StrCat("etcd has received the snapshot ",
                                                JoinPath(paths.snap, name),
                                                ", but has not installed it. ", kLetEtcdSnapshot));
  }
  return absl::OkStatus();
}

// Also records the Raft configuration, which the file of etcd 3.4 lacks.
Status StoreMembers(const MemberTable& members, mvcc::boltfile::ImportedStore* imported) {
  mvcc::Backend& backend = *imported->backend;
  RETURN_IF_ERROR(ReplaceMembers(members, backend));
  mvcc::Counters counters = imported->counters;
  counters.size_in_use_bytes += backend.TakeSizeDelta();
  counters.size_bytes = counters.size_in_use_bytes;
  mvcc::CommitPosition position = imported->position;
  position.conf_state = EncodeConfStateJson(members.conf_state());
  RETURN_IF_ERROR(backend.Commit(position, counters));
  return backend.Flush();
}

Status CopyDatabase(Env& env, const DataPaths& paths, const std::string& dir) {
  ASSIGN_OR_RETURN(const uint64_t bytes, EtcdDatabaseBytes(env, paths));
  RETURN_IF_ERROR(CheckFreeSpace(env, dir, bytes), "cannot copy snap/db for --keep-snap-db");
  RETURN_IF_ERROR(CopyWholeFile(env, paths.etcd_database(), JoinPath(dir, "db")));
  return env.SyncDir(dir);
}

}  // namespace

Status PlaceInLog(const std::string& database, const wal::Inspection& log, raft::EntryId* applied) {
  const bool at_start = applied->index == log.start.index;
  const auto entry = std::ranges::find(log.replay.entries, applied->index, &LogEntry::index);
  // A recently created bbolt file may not record a term yet.
  if (at_start || (entry != log.replay.entries.end() &&
                   (applied->term == Term(0) || entry->term == applied->term))) {
    applied->term = at_start ? log.start.term : entry->term;
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(StrCat(
      applied->index < log.start.index  // These are etcd's texts.
          ? "failed to find database snapshot file (snap: snapshot file doesn't exist)"
          : kAheadOfWal,
      ": the database ", database, " has applied entry ", applied->index.value(), " of term ",
      applied->term.value(), ", but the WAL, which begins after index ", log.start.index.value(),
      " and ends at index ", log.last_index().value(), " in ", log.last_segment,
      ", does not contain that entry: one of the two is out of date or belongs to another member. ",
      kRestoreCutShort));
}

StatusOr<Release> CheckRelease(const mvcc::boltfile::DatabaseSummary& head,
                               const std::string& database) {
  // etcd records the storage version from 3.6 on, a few seconds after the cluster version.
  const std::string& version =
      head.storage_version.empty() ? head.cluster_version : head.storage_version;
  const std::optional<Release> release = ParseMajorMinor(version);
  if (release && *release >= kOldestConvertible && *release <= kNewestConvertible) {
    const Release cluster = ParseMajorMinor(head.cluster_version).value_or(*release);
    return cluster >= kOldestConvertible ? std::min(cluster, *release) : *release;
  }
  // A cluster stays at version 3.0 until all of its members have run at the same time.
  const bool undecided = !release || *release == Release{.major = 3};
  return absl::FailedPreconditionError(StrCat(
      database, " was written by ", undecided ? "an unknown release" : "etcd " + version,
      "; kvorum can migrate only data directories of etcd 3.4 to 3.7. Run all members on one of "
      "those releases first, or restore a snapshot into a new directory. The directory was not "
      "modified. ",
      kRestoreCutShort));
}

Status CheckConvertible(Env& env, const DataPaths& paths,
                        const mvcc::boltfile::DatabaseSummary& head) {
  ASSIGN_OR_RETURN(const Release release, CheckRelease(head, paths.etcd_database()));
  if (release >= Release{.major = 3, .minor = 6}) return absl::OkStatus();
  return CheckNoPendingSnapshot(env, paths, head.position.index);
}

Status CheckKnowsMember(Env& env, const std::string& database, MemberId self) {
  ASSIGN_OR_RETURN(const auto file, OpenBoltBackend(env, database));
  for (const mvcc::Bucket bucket : {mvcc::Bucket::kMembers, mvcc::Bucket::kMembersRemoved}) {
    ASSIGN_OR_RETURN(const auto record, file->Get(bucket, HexId(self)));
    if (record) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      StrCat("it belongs to another cluster, which has no member ", HexId(self)));
}

StatusOr<std::unique_ptr<mvcc::Backend>> TakeOverEtcdDirectory(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index start,
    raft::EntryId place, const std::optional<MemberTable>& members, bool adopt) {
  LOG_INFO("migrating an etcd data directory", {"path", paths.etcd_database()});
  mvcc::boltfile::ImportOptions options;
  options.database = paths.etcd_database();
  options.store = {.env = &env, .member_dir = paths.member, .identity = identity};
  options.number = start.value();
  options.position = {.index = place.index, .term = place.term};
  ASSIGN_OR_RETURN(mvcc::boltfile::ImportedStore imported, mvcc::boltfile::ImportDatabase(options));
  Status prepared = members ? StoreMembers(*members, &imported) : absl::OkStatus();
  imported.backend.reset();
  const std::string original = UnfinishedOriginal(paths);
  if (prepared.ok()) prepared = env.RemoveAll(original);
  if (prepared.ok()) prepared = CopyLog(env, paths, JoinPath(original, "member"));
  if (prepared.ok() && adopt)
    prepared = CopyDatabase(env, paths, JoinPath(original, "member/snap"));
  if (!prepared.ok()) {
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
    (void)env.RemoveAll(original);
    return prepared;
  }
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, options.number));
  RETURN_IF_ERROR(mvcc::VerifyStoreDir(options.store));
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  if (adopt) RETURN_IF_ERROR(AdoptEtcdDatabase(env, paths));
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
  if (has_database && !moved) RETURN_IF_ERROR(MoveFile(env, paths.etcd_database(), kept));
  if (has_database || moved) RETURN_IF_ERROR(env.SyncDir(paths.snap));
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
