#include "server/bootstrap/open_store.h"

#include <utility>

#include "base/log.h"
#include "base/missing_room.h"
#include "base/strings.h"
#include "server/bootstrap/etcd_directory.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/bootstrap/restored_directory.h"
#include "server/bootstrap/returned_directory.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

// To open a store RocksDB writes lists of its files and its options anew. Where that ends halfway,
// what it leaves takes room from the next attempt, which then ends elsewhere.
constexpr uint64_t kOpenBytes = 1 << 20;

StatusOr<uint64_t> ReadNumber(mvcc::Backend& backend, std::string_view key) {
  ASSIGN_OR_RETURN(const auto bytes, backend.Get(mvcc::Bucket::kMeta, key));
  if (!bytes) return 0;
  if (bytes->size() != sizeof(uint64_t)) {
    return absl::DataLossError(StrCat("the store's row ", key, " is no number"));
  }
  return ReadBigEndian64(*bytes);
}

}  // namespace

StatusOr<bool> HasStore(Env& env, const DataPaths& paths) {
  const StatusOr<std::string> current = mvcc::CurrentStoreDir(env, paths.member);
  if (absl::IsNotFound(current.status())) return false;
  RETURN_IF_ERROR(current.status());
  return true;
}

StatusOr<raft::EntryId> AppliedTo(mvcc::Backend& backend) {
  ASSIGN_OR_RETURN(const uint64_t index, ReadNumber(backend, mvcc::kConsistentIndexKey));
  ASSIGN_OR_RETURN(const uint64_t term, ReadNumber(backend, mvcc::kTermKey));
  return raft::EntryId{.term = Term(term), .index = Index(index)};
}

namespace {

// The current store, if it reaches to where the log begins or nothing else does; null if it is to
// be built from the database of that index (`received`).
StatusOr<std::unique_ptr<mvcc::Backend>> OpenCurrent(Env& env, const DataPaths& paths,
                                                     const mvcc::StoreDirOptions& options,
                                                     Index log_start, bool received) {
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  // One that cannot be opened beside a received database makes room for it.
  if (!received) {
    RETURN_IF_ERROR(CheckRoom(env, paths.member, kOpenBytes), "cannot open the state store");
  }
  StatusOr<std::unique_ptr<mvcc::Backend>> backend = mvcc::OpenStoreDir(options);
  if (!received) return backend;
  if (!backend.ok()) {
    // Another member's, or in use.
    if (absl::IsFailedPrecondition(backend.status())) return backend.status();
    LOG_WARN("failed to open the state store; building it from the received database",
             {"error", backend.status()});
    return nullptr;
  }
  ASSIGN_OR_RETURN(const raft::EntryId applied, AppliedTo(**backend));
  if (applied.index < log_start) return nullptr;
  return backend;
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> OpenMemberStore(Env& env, const DataPaths& paths,
                                                         const mvcc::StoreIdentity& identity,
                                                         const wal::WalSnapshot& start,
                                                         std::span<const LogEntry> entries) {
  const mvcc::StoreDirOptions options{
      .env = &env, .member_dir = paths.member, .identity = identity};
  // The log counts with none of the others. To open a store takes some room, too.
  RETURN_IF_ERROR(wal::snap::RemoveSnapDbs(env, paths.snap,
                                           [&start](Index index) { return index != start.index; }));
  // A snapshot from the leader that the log begins with: its store may not have been built yet.
  ASSIGN_OR_RETURN(const bool has_snap_db,
                   env.CheckExists(JoinPath(paths.snap, wal::snap::SnapDbName(start.index))));
  const bool received = has_snap_db && start.index > Index(0);
  RETURN_IF_ERROR(FinishSettingAside(env, paths));
  ASSIGN_OR_RETURN(const bool exists, HasStore(env, paths));
  if (exists) {
    ASSIGN_OR_RETURN(auto backend, OpenCurrent(env, paths, options, start.index, received));
    if (backend != nullptr) {
      ASSIGN_OR_RETURN(const raft::EntryId applied, AppliedTo(*backend));
      ASSIGN_OR_RETURN(const bool replaced,
                       DatabaseReplacesStore(env, paths, identity.member, applied, start, entries));
      if (replaced) {
        backend.reset();
        RETURN_IF_ERROR(SetStoreAside(env, paths));
        return TakeOverEtcdDirectory(env, paths, identity, start, entries);
      }
      RETURN_IF_ERROR(FinishTakeover(env, paths));
      // The member may still need ours, or removes it (server/jobs/downgrade_files.h).
      ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
      if (!own) RETURN_IF_ERROR(RemoveEtcdDatabase(env, paths));
      RETURN_IF_ERROR(wal::snap::RemoveSnapDbs(env, paths.snap, [](Index) { return true; }));
      return backend;
    }
  }
  if (received) {
    LOG_INFO("Recovering from snapshot backend", {"snapshot-index", start.index.value()});
    // The old store first: nobody reads it, and there may be no room beside it.
    RETURN_IF_ERROR(mvcc::DisownStoreDir(env, paths.member));
    RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
    // An etcd that was killed now would put the received one in its place.
    RETURN_IF_ERROR(RemoveEtcdDatabase(env, paths));
    return InstallReceivedDatabase(env, paths, identity, start.index);
  }
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  if (has_database) {
    ASSIGN_OR_RETURN(const auto additions,
                     ReadRestoredMembers(env, paths, start, /*goes_on=*/!entries.empty()));
    if (additions.empty()) return TakeOverEtcdDirectory(env, paths, identity, start, entries);
    return ImportRestoredDatabase(env, paths, identity, start, additions);
  }
  // A log that begins at the beginning makes the whole store; any other does not.
  if (start.index > Index(0)) {
    return absl::FailedPreconditionError(
        StrCat("database of the backend is missing below ", paths.member,
               ", and the raft log begins only after index ", start.index.value()));
  }
  RETURN_IF_ERROR(CheckRoom(env, paths.member, kOpenBytes), "cannot create the state store");
  ASSIGN_OR_RETURN(auto backend, mvcc::CreateStoreDir(options, 0));
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, 0));
  return backend;
}

}  // namespace kvorum::server
