#include "server/bootstrap/open_store.h"

#include "base/files/missing_space.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/etcd_directory.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/bootstrap/restored_directory.h"
#include "server/bootstrap/returned_directory.h"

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

// Opens the current backend. `received` is the leader's snapshot at `log_start`, if it is on
// disk. In that case, returns null when the backend must be rebuilt from it, because the backend is
// older or cannot be opened.
StatusOr<std::unique_ptr<mvcc::Backend>> OpenCurrent(
    Env& env, const DataPaths& paths, const mvcc::StoreDirOptions& options, Index log_start,
    const std::optional<ReceivedSnapshot>& received) {
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
  // With a received snapshot, a backend that fails to open is removed, which frees disk space.
  if (!received) {
    RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, kOpenBytes),
                    "cannot open the RocksDB backend");
  }
  StatusOr<std::unique_ptr<mvcc::Backend>> backend = mvcc::OpenStoreDir(options);
  if (!received) return backend;
  if (!backend.ok()) {
    // The backend belongs to another member or is in use.
    if (absl::IsFailedPrecondition(backend.status())) return backend.status();
    // VerifyDataDirectory skips the snapshot if it can read an up-to-date backend. The snapshot may
    // then be partly deleted, and the backend is this member's only copy.
    const StatusOr<Index> index = VerifyReceivedSnapshot(env, paths, *received, options.identity);
    if (!index.ok()) return WithBackendError(index.status(), backend.status());
    if (*index != log_start) return backend.status();
    LOG_WARN("failed to open the RocksDB backend; rebuilding it from the received snapshot",
             {"error", backend.status()});
    return nullptr;
  }
  ASSIGN_OR_RETURN(const raft::EntryId applied, AppliedTo(**backend));
  if (applied.index < log_start) return nullptr;
  return backend;
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> OpenMemberStore(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
    const wal::WalSnapshot& start, std::span<const LogEntry> entries,
    const std::optional<MemberTable>& etcd_members) {
  const mvcc::StoreDirOptions options{
      .env = &env, .member_dir = paths.member, .identity = identity};
  // The WAL refers to no other received snapshot. Removing them frees space for opening the
  // backend.
  RETURN_IF_ERROR(
      RemoveReceivedSnapshots(env, paths, [&start](Index index) { return index != start.index; }));
  // If the WAL begins with a snapshot from the leader, its backend may not have been built yet.
  ASSIGN_OR_RETURN(auto received, FindReceivedSnapshot(env, paths, start.index));
  if (start.index == Index(0)) received.reset();
  RETURN_IF_ERROR(FinishMovingAside(env, paths));
  ASSIGN_OR_RETURN(const bool exists, HasStore(env, paths));
  if (exists) {
    ASSIGN_OR_RETURN(auto backend, OpenCurrent(env, paths, options, start.index, received));
    if (backend != nullptr) {
      ASSIGN_OR_RETURN(const raft::EntryId applied, AppliedTo(*backend));
      ASSIGN_OR_RETURN(const bool replaced,
                       DatabaseReplacesStore(env, paths, identity.member, applied, start, entries));
      if (replaced) {
        backend.reset();
        RETURN_IF_ERROR(MoveStoreAside(env, paths));
        return TakeOverEtcdDirectory(env, paths, identity, start, entries, etcd_members);
      }
      RETURN_IF_ERROR(FinishTakeover(env, paths));
      // A bbolt file that kvorum wrote may still be needed. The running member removes it otherwise
      // (server/jobs/downgrade_files.h).
      ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
      if (!own) RETURN_IF_ERROR(RemoveEtcdDatabase(env, paths));
      RETURN_IF_ERROR(RemoveReceivedSnapshots(env, paths, [](Index) { return true; }));
      return backend;
    }
  }
  if (received) {
    LOG_INFO("Recovering from snapshot backend", {"snapshot-index", start.index.value()});
    // Remove the old backend first: it has no readers, and the disk may not have space for both.
    RETURN_IF_ERROR(mvcc::DisownStoreDir(env, paths.member));
    RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env, paths.member));
    // Remove the outdated snap/db too. etcd would also replace it with the received snapshot.
    RETURN_IF_ERROR(RemoveEtcdDatabase(env, paths));
    return InstallReceivedDatabase(env, paths, identity, start.index);
  }
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  if (has_database) {
    ASSIGN_OR_RETURN(const auto additions,
                     ReadRestoredMembers(env, paths, start, /*continues=*/!entries.empty()));
    if (additions.empty()) {
      return TakeOverEtcdDirectory(env, paths, identity, start, entries, etcd_members);
    }
    return ImportRestoredDatabase(env, paths, identity, start, additions);
  }
  // The WAL can rebuild the whole state only if it begins at the first entry.
  if (start.index > Index(0)) {
    return absl::FailedPreconditionError(
        StrCat("database of the backend is missing in ", paths.member,
               ", and the WAL begins only after index ", start.index.value()));
  }
  RETURN_IF_ERROR(CheckFreeSpace(env, paths.member, kOpenBytes),
                  "cannot create the RocksDB backend");
  ASSIGN_OR_RETURN(auto backend, mvcc::CreateStoreDir(options, 0));
  RETURN_IF_ERROR(mvcc::PublishStoreDir(env, paths.member, 0));
  return backend;
}

}  // namespace kvorum::server
