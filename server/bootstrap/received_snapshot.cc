#include "server/bootstrap/received_snapshot.h"

#include <string>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/boltfile/import.h"
#include "server/bootstrap/snapshot_members.h"
#include "wal/snap/snap_db.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

// The snapshot's message was saved as a `.snap` file before the WAL recorded it.
Status ApplySnapFile(Env& env, const DataPaths& paths, mvcc::boltfile::ImportedStore* imported) {
  const std::string any_term = wal::snap::SnapName(Term(0), imported->position.index);
  const std::string suffix = any_term.substr(any_term.find('-'));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(paths.snap));
  for (const std::string& name : names) {
    if (!name.ends_with(suffix)) continue;
    ASSIGN_OR_RETURN(const raftpb::Snapshot snapshot,
                     wal::snap::ReadSnapFile(env, JoinPath(paths.snap, name)));
    return CorrectMembers(snapshot, imported);
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> InstallReceivedDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index index) {
  ASSIGN_OR_RETURN(std::string path, wal::snap::FindSnapDb(env, paths.snap, index));
  mvcc::boltfile::ImportOptions options;
  options.database = std::move(path);
  options.store = {.env = &env, .member_dir = paths.member, .identity = identity};
  options.number = index.value();
  ASSIGN_OR_RETURN(mvcc::boltfile::ImportedStore imported, mvcc::boltfile::ImportDatabase(options));
  const Status corrected = ApplySnapFile(env, paths, &imported);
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
