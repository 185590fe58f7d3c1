#include "server/bootstrap/prebuilt_backend.h"

#include "base/log/log.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/boltfile/file_checksum.h"
#include "server/bootstrap/restored_directory.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kFingerprintKey = "snap_db_fingerprint";  // In Bucket::kLocal.

}  // namespace

Status ClearBucket(mvcc::Backend& backend, mvcc::Bucket bucket) {
  const std::unique_ptr<mvcc::Iterator> row = backend.NewIterator(bucket);
  for (; row->Valid(); row->Next()) backend.batch().Delete(bucket, row->key());
  return row->status();
}

Status CreatePrebuiltBackend(Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
                             Index start, const PrebuiltSource& source) {
  const std::string dir = mvcc::StoreDirPath(paths.member, start.value());
  // An empty directory may be a mount point or a symbolic link that the operator has prepared.
  if (const auto files = env.List(dir); files.ok() && !files->empty()) {
    RETURN_IF_ERROR(mvcc::RemoveStoreTree(env, dir));
  }
  RETURN_IF_ERROR(mvcc::CloneCheckpoint(env, source.backend, dir));
  ASSIGN_OR_RETURN(auto store, OpenPrebuiltBackend(env, paths, start));
  mvcc::Batch& batch = store.backend->batch();
  batch.Put(mvcc::Bucket::kLocal, mvcc::kClusterIdKey, BigEndian64(identity.cluster.value()));
  batch.Put(mvcc::Bucket::kLocal, mvcc::kMemberIdKey, BigEndian64(identity.member.value()));
  batch.Put(mvcc::Bucket::kLocal, kFingerprintKey, source.fingerprint);
  RETURN_IF_ERROR(ClearBucket(*store.backend, mvcc::Bucket::kAlarm));
  if (source.bump_to) BumpRevision(*source.bump_to, batch, &store.counters);
  store.counters.size_in_use_bytes += store.backend->TakeSizeDelta();
  RETURN_IF_ERROR(store.backend->Commit({}, store.counters));
  RETURN_IF_ERROR(store.backend->Flush());
  return env.SyncDir(paths.member);
}

bool IsPrebuiltBackend(Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
                       const std::string& dir) {
  const std::string fingerprint =
      mvcc::boltfile::ReadFileFingerprint(env, paths.etcd_database()).value_or("");
  if (fingerprint.empty()) return false;
  const mvcc::ScopedCorruptionHandlerBypass bypass;
  const auto backend = mvcc::InspectCheckpoint(env, dir, identity);
  const auto row =
      backend.ok() ? (*backend)->Get(mvcc::Bucket::kLocal, kFingerprintKey) : backend.status();
  if (row.ok()) return *row == fingerprint;
  LOG_WARN("ignoring an incomplete or damaged backend; the restored bbolt file replaces it",
           {"path", dir}, {"error", row.status()});
  return false;
}

StatusOr<mvcc::boltfile::ImportedStore> OpenPrebuiltBackend(Env& env, const DataPaths& paths,
                                                            Index start) {
  const std::string dir = mvcc::StoreDirPath(paths.member, start.value());
  ASSIGN_OR_RETURN(
      auto backend,
      mvcc::OpenBackend({.env = &env, .directory = dir, .background_compactions = false}));
  ASSIGN_OR_RETURN(const auto row, backend->Get(mvcc::Bucket::kLocal, mvcc::kCountersKey));
  const std::optional<mvcc::Counters> counters = mvcc::Counters::Parse(row.value_or(""));
  if (!counters) return absl::DataLossError(dir + " has no counters record");
  backend->batch().Delete(mvcc::Bucket::kLocal, kFingerprintKey);
  return mvcc::boltfile::ImportedStore{.backend = std::move(backend), .counters = *counters};
}

}  // namespace kvorum::server
