#include "server/bootstrap/returned_directory.h"

#include <memory>
#include <string>

#include "base/files/missing_space.h"
#include "base/files/unused_path.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/store_dir.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/boltfile/reader.h"
#include "server/bootstrap/etcd_directory.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/restored_directory.h"

namespace kvorum::server {
namespace {

using mvcc::boltfile::DatabaseSummary;

constexpr std::string_view kReplacedStore = "replaced-store";

// Returns true if the file has no applied entry. An etcd that is started here by mistake creates
// such a file, finds that the WAL does not match it, and exits.
bool IsBarelyBegun(const StatusOr<DatabaseSummary>& head, const FileInfo& file) {
  if (head.ok()) return head->position.index == Index(0);
  return file.size == 0 || absl::IsFailedPrecondition(head.status());
}

// Checks that the bbolt file lists `self` as a current or a removed member.
Status CheckKnowsMember(Env& env, const std::string& database, MemberId self) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(database, OpenMode::kRead));
  ASSIGN_OR_RETURN(const auto reader, mvcc::boltfile::Reader::Open(*file));
  for (const mvcc::Bucket bucket : {mvcc::Bucket::kMembers, mvcc::Bucket::kMembersRemoved}) {
    const mvcc::boltfile::BucketInfo* const info = reader.FindBucket(BucketName(bucket));
    if (info == nullptr) continue;
    auto row = reader.NewCursor(*info);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      if (row.key() == HexId(self)) return absl::OkStatus();
    }
    RETURN_IF_ERROR(row.status());
  }
  return absl::FailedPreconditionError(
      StrCat("it belongs to another cluster, which has no member ", HexId(self)));
}

// Returns the message that etcd prints for the same mismatch.
std::string_view EtcdsWords(Index applied, const wal::WalSnapshot& start) {
  return applied < start.index
             ? "failed to find database snapshot file (snap: snapshot file doesn't exist)"
             : "adjusted commit index is ahead of the last WAL entry";
}

Status CheckFits(Env& env, const std::string& database, const DatabaseSummary& head, MemberId self,
                 const wal::WalSnapshot& start, std::span<const LogEntry> entries) {
  RETURN_IF_ERROR(CheckRelease(head, database).status());
  const raft::EntryId applied{.term = head.position.term, .index = head.position.index};
  RETURN_IF_ERROR(PlaceInLog(database, applied, start, entries).status(),
                  EtcdsWords(applied.index, start));
  RETURN_IF_ERROR(CheckKnowsMember(env, database, self));
  return mvcc::boltfile::CheckDatabaseRows(env, database);
}

}  // namespace

StatusOr<bool> DatabaseReplacesStore(Env& env, const DataPaths& paths, MemberId self,
                                     raft::EntryId store, const wal::WalSnapshot& start,
                                     std::span<const LogEntry> entries) {
  const std::string database = paths.etcd_database();
  const StatusOr<FileInfo> file = env.Stat(database);
  if (absl::IsNotFound(file.status())) return false;
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
  if (own) return false;
  const StatusOr<DatabaseSummary> head = mvcc::boltfile::ReadDatabaseSummary(env, database);
  if (IsBarelyBegun(head, *file)) return false;
  ASSIGN_OR_RETURN(const auto additions,
                   ReadRestoredMembers(env, paths, start, /*continues=*/!entries.empty()));
  if (!additions.empty()) return false;
  if (head.ok() && head->position.index == store.index && IsTakeoverUnfinished(env, paths)) {
    return false;
  }
  const Status fits =
      head.ok() ? CheckFits(env, database, *head, self, start, entries) : head.status();
  if (fits.ok()) {
    RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, file->size),
                    "cannot build the RocksDB backend from " + database);
    return true;
  }
  return WithContext(fits,
                     StrCat(database, " was modified after kvorum last ran, and cannot be imported",
                            head.ok() ? StrCat(" at index ", head->position.index.value()) : "",
                            "; to continue with kvorum's RocksDB backend, which is at index ",
                            store.index.value(), ", move the file out of the data directory"));
}

Status MoveStoreAside(Env& env, const DataPaths& paths) {
  RETURN_IF_ERROR(DisownEtcdDatabase(env, paths));
  ASSIGN_OR_RETURN(const std::string current, mvcc::CurrentStoreDir(env, paths.member));
  // The bbolt file has been verified. FinishMovingAside relies on there being no other store.
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  ASSIGN_OR_RETURN(const std::string aside,
                   UnusedPath(env, JoinPath(paths.member, kReplacedStore), "-"));
  // Rename before clearing STORE. Otherwise a crash would leave a stale directory, which is
  // removed.
  RETURN_IF_ERROR(env.Rename(current, aside));
  RETURN_IF_ERROR(env.SyncDir(paths.member));
  LOG_WARN(
      "the bbolt file was modified after kvorum last ran and replaces the RocksDB backend; the old "
      "backend is kept, so remove it when it is no longer needed",
      {"database", paths.etcd_database()}, {"path", aside});
  return mvcc::DisownStoreDir(env, paths.member);
}

StatusOr<bool> IsMoveAsideUnfinished(Env& env, const DataPaths& paths) {
  if (!mvcc::CurrentStoreDir(env, paths.member).ok() || !env.Exists(paths.etcd_database()) ||
      !env.Exists(JoinPath(paths.member, kReplacedStore))) {
    return false;
  }
  // An interrupted MoveStoreAside leaves no store directory. If there is one, STORE either names it
  // or is damaged.
  ASSIGN_OR_RETURN(const auto stores, mvcc::ListStoreDirs(env, paths.member));
  return stores.empty();
}

Status FinishMovingAside(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const bool unfinished, IsMoveAsideUnfinished(env, paths));
  return unfinished ? mvcc::DisownStoreDir(env, paths.member) : absl::OkStatus();
}

}  // namespace kvorum::server
