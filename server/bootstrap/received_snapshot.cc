#include "server/bootstrap/received_snapshot.h"

#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/boltfile/import.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/snapshot_members.h"
#include "wal/snap/snap_db.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

// Returns the message of the snapshot at `index`, which was saved as a `.snap` file before the WAL
// recorded it. The message is empty if there is no such file.
StatusOr<raftpb::Snapshot> ReadSnapshotMessage(Env& env, const DataPaths& paths, Index index) {
  const std::string any_term = wal::snap::SnapName(Term(0), index);
  const std::string suffix = any_term.substr(any_term.find('-'));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(paths.snap));
  for (const std::string& name : names) {
    if (!name.ends_with(suffix)) continue;
    const std::string path = JoinPath(paths.snap, name);
    StatusOr<raftpb::Snapshot> message = wal::snap::ReadSnapFile(env, path);
    RETURN_IF_ERROR(message.status(), "cannot read " + path);
    return message;
  }
  return raftpb::Snapshot();
}

// The backend gets links to the checkpoint's files, because a rename would leave neither a
// checkpoint nor a current backend after a crash before STORE is replaced.
StatusOr<std::unique_ptr<mvcc::Backend>> InstallCheckpoint(Env& env, const DataPaths& paths,
                                                           const mvcc::StoreIdentity& identity,
                                                           Index index) {
  const std::string checkpoint = paths.received_checkpoint(index);
  const uint64_t number = index.value();
  RETURN_IF_ERROR(mvcc::RemoveStoreDir(env, paths.member, number));
  Status built = mvcc::CloneCheckpoint(env, checkpoint, mvcc::StoreDirPath(paths.member, number));
  if (built.ok()) built = mvcc::PublishStoreDir(env, paths.member, number);
  StatusOr<std::unique_ptr<mvcc::Backend>> backend =
      built.ok()
          ? mvcc::OpenStoreDir({.env = &env, .member_dir = paths.member, .identity = identity})
          : built;
  if (absl::IsResourceExhausted(backend.status())) {
    (void)mvcc::RemoveStoreDir(env, paths.member, number);
  }
  RETURN_IF_ERROR(backend.status());
  LOG_INFO("built the RocksDB backend from a received snapshot", {"path", checkpoint},
           {"index", number});
  RETURN_IF_ERROR(
      RemoveReceivedSnapshots(env, paths, [index](Index other) { return other == index; }));
  return backend;
}

}  // namespace

StatusOr<std::optional<ReceivedSnapshot>> FindReceivedSnapshot(Env& env, const DataPaths& paths,
                                                               Index index) {
  const ReceivedSnapshot candidates[] = {
      {.path = JoinPath(paths.snap, wal::snap::SnapDbName(index))},
      {.path = paths.received_checkpoint(index), .is_checkpoint = true}};
  for (const ReceivedSnapshot& candidate : candidates) {
    ASSIGN_OR_RETURN(const bool exists, env.CheckExists(candidate.path));
    if (exists) return std::optional(candidate);
  }
  return std::nullopt;
}

StatusOr<Index> VerifyReceivedSnapshot(Env& env, const DataPaths& paths,
                                       const ReceivedSnapshot& snapshot,
                                       const mvcc::StoreIdentity& identity) {
  if (!snapshot.is_checkpoint) {
    const auto position = mvcc::boltfile::CheckDatabase(env, snapshot.path);
    RETURN_IF_ERROR(position.status(), "cannot read " + snapshot.path);
    RETURN_IF_ERROR(ReadSnapshotMessage(env, paths, position->index).status());
    return position->index;
  }
  const auto backend = mvcc::InspectCheckpoint(env, snapshot.path, identity);
  const StatusOr<raft::EntryId> applied = backend.ok() ? AppliedTo(**backend) : backend.status();
  RETURN_IF_ERROR(applied.status(), "cannot read " + snapshot.path);
  return applied->index;
}

Status WithBackendError(const Status& snapshot, const Status& backend) {
  if (backend.ok()) return snapshot;
  const bool backend_is_lost = absl::IsDataLoss(backend) || absl::IsNotFound(backend);
  const bool snapshot_decides = backend_is_lost && !absl::IsNotFound(snapshot);
  // The backend's text comes last, because it may end with a next step.
  return Status(snapshot_decides ? snapshot.code() : backend.code(),
                StrCat(snapshot.message(), "; the backend is unusable too: ", backend.message()));
}

Status RemoveReceivedSnapshots(Env& env, const DataPaths& paths,
                               const std::function<bool(Index)>& unneeded) {
  RETURN_IF_ERROR(wal::snap::RemoveSnapDbs(env, paths.snap, unneeded));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(paths.member));
  for (const std::string& name : names) {
    if (!name.starts_with(DataPaths::kCheckpointPrefix)) continue;
    uint64_t index = 0;
    std::from_chars(name.data() + DataPaths::kCheckpointPrefix.size(), name.data() + name.size(),
                    index);
    const std::string path = JoinPath(paths.member, name);
    if (path != paths.received_checkpoint(Index(index)) || !unneeded(Index(index))) continue;
    if (const Status removed = env.RemoveAll(path); !removed.ok()) {
      LOG_WARN("failed to remove a received snapshot database", {"path", path}, {"error", removed});
    }
  }
  return absl::OkStatus();
}

StatusOr<std::unique_ptr<mvcc::Backend>> InstallReceivedDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index index) {
  ASSIGN_OR_RETURN(const auto received, FindReceivedSnapshot(env, paths, index));
  if (received && received->is_checkpoint) return InstallCheckpoint(env, paths, identity, index);
  ASSIGN_OR_RETURN(std::string path, wal::snap::FindSnapDb(env, paths.snap, index));
  ASSIGN_OR_RETURN(const raftpb::Snapshot message, ReadSnapshotMessage(env, paths, index));
  mvcc::boltfile::ImportOptions options;
  options.database = std::move(path);
  options.store = {.env = &env, .member_dir = paths.member, .identity = identity};
  options.number = index.value();
  ASSIGN_OR_RETURN(mvcc::boltfile::ImportedStore imported, mvcc::boltfile::ImportDatabase(options));
  const Status corrected = CorrectMembers(message, &imported);
  imported.backend.reset();
  if (imported.position.index != index) {
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
    return absl::FailedPreconditionError(StrCat(options.database, " is at index ",
                                                imported.position.index.value(), ", expected ",
                                                index.value()));
  }
  if (!corrected.ok()) {
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
    return corrected;
  }
  const Status published = mvcc::PublishStoreDir(env, paths.member, options.number);
  // The file must outlive every step that can fail, because a retry builds the backend again.
  StatusOr<std::unique_ptr<mvcc::Backend>> backend =
      published.ok() ? mvcc::OpenStoreDir(options.store) : published;
  if (absl::IsResourceExhausted(backend.status())) {
    (void)mvcc::RemoveStoreDir(env, paths.member, options.number);
  }
  RETURN_IF_ERROR(backend.status());
  LOG_INFO("built the RocksDB backend from a received snapshot", {"path", options.database},
           {"index", index.value()});
  RETURN_IF_ERROR(
      wal::snap::RemoveSnapDbs(env, paths.snap, [index](Index other) { return other == index; }));
  return backend;
}

}  // namespace kvorum::server
