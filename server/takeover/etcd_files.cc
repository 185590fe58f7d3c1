#include "server/takeover/etcd_files.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log/log.h"
#include "base/random.h"
#include "base/strings.h"
#include "mvcc/boltfile/meta.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"
#include "server/takeover/stale_copy.h"

namespace kvorum::server {
namespace {

// Returns the file's last transaction ID, or nullopt if the file is missing or is not valid bbolt.
StatusOr<std::optional<uint64_t>> ReadTransactionNumber(Env& env, const std::string& path) {
  const StatusOr<std::unique_ptr<File>> file = env.Open(path, OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return std::nullopt;
  RETURN_IF_ERROR(file.status());
  const StatusOr<mvcc::boltfile::Meta> meta = mvcc::boltfile::ReadMeta(**file);
  if (absl::IsDataLoss(meta.status())) return std::nullopt;
  RETURN_IF_ERROR(meta.status());
  return meta->txid;
}

// Lists `txid` in the marker. A crash may still leave the present file, so its ID stays listed. So
// do the earlier ones, because a copy of the directory may read the marker long after the file.
Status AnnounceTransaction(Env& env, const DataPaths& paths, uint64_t txid) {
  constexpr size_t kMaxListed = 190;  // They fill one disk block, and cover a quarter of an hour.
  const StateFile marker(env, paths.member, kSnapDbMarker);
  std::vector<std::string> listed = {StrCat(txid)};
  ASSIGN_OR_RETURN(const std::optional<uint64_t> older,
                   ReadTransactionNumber(env, paths.etcd_database()));
  // The files of all restores have one ID, which must never count as kvorum's.
  ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
  if (older && own) {
    ASSIGN_OR_RETURN(const auto numbers, marker.Read());
    const std::vector<std::string> earlier =
        absl::StrSplit(numbers.value_or(""), '\n', absl::SkipEmpty());
    // An ID before the present one belongs to a state that this directory has never had.
    const auto present = std::ranges::find(earlier, StrCat(*older));
    listed.insert(listed.end(), present, earlier.end());
    listed.resize(std::min(listed.size(), kMaxListed));
  }
  return marker.Write(absl::StrJoin(listed, "\n") + "\n");
}

}  // namespace

Status RemoveEtcdDatabase(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(paths.etcd_database()));
  if (exists) {
    RETURN_IF_ERROR(env.RemoveFile(paths.etcd_database()));
    RETURN_IF_ERROR(env.SyncDir(paths.snap));
    LOG_INFO("removed etcd's bbolt file; the RocksDB backend holds all of its data",
             {"path", paths.etcd_database()});
    // This must not fail a start, or a removal that frees space on a full disk.
    if (const Status updated = UpdateEtcdBlocker(env, paths); !updated.ok()) {
      LOG_WARN("failed to update the file that keeps etcd from starting", {"error", updated});
    }
  }
  return DisownEtcdDatabase(env, paths);
}

Status DisownEtcdDatabase(Env& env, const DataPaths& paths) {
  const StateFile marker(env, paths.member, kSnapDbMarker);
  ASSIGN_OR_RETURN(const bool owned, env.CheckExists(marker.path()));
  return owned ? marker.Remove() : absl::OkStatus();
}

Status PublishEtcdDatabase(Env& env, const DataPaths& paths, const std::string& part,
                           uint64_t txid) {
  // A killed process may have left a meta page unsynced, and the marker may drop the ID before it.
  if (const auto older = env.Open(paths.etcd_database(), OpenMode::kReadWrite); older.ok()) {
    (*older)->SyncData().IgnoreError();
  }
  RETURN_IF_ERROR(AnnounceTransaction(env, paths, txid));
  RETURN_IF_ERROR(env.Rename(part, paths.etcd_database()));
  RETURN_IF_ERROR(env.SyncDir(paths.snap));
  return UpdateEtcdBlocker(env, paths);
}

StatusOr<uint64_t> CommitEtcdDatabase(Env& env, const DataPaths& paths, File& file,
                                      mvcc::boltfile::Meta meta) {
  namespace bolt = mvcc::boltfile;
  // The step is odd, because bbolt stores a transaction in meta page `txid % 2`. It is large, so
  // that etcd's own commits to the old state never reach the new ID.
  const uint64_t older = meta.txid;
  meta.txid += (NewSystemRandom()->Next() >> 32) | (uint64_t{1} << 31) | 1;
  if (meta.txid < older) return absl::OutOfRangeError("the bbolt transaction ID is too large");
  RETURN_IF_ERROR(AnnounceTransaction(env, paths, meta.txid));
  ASSIGN_OR_RETURN(const bolt::Meta present, bolt::ReadMeta(file));
  if (present.txid != older) return absl::AbortedError("the file has changed");
  std::string page;
  bolt::Append(&page, bolt::PageHeader{.id = meta.txid % 2, .flags = bolt::kMetaPage});
  RETURN_IF_ERROR(file.WriteAt(meta.txid % 2 * meta.page_bytes, page + bolt::EncodeMeta(meta)));
  RETURN_IF_ERROR(file.SyncData());
  RETURN_IF_ERROR(UpdateEtcdBlocker(env, paths));
  return meta.txid;
}

Status AdoptEtcdDatabase(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const auto file, env.Open(paths.etcd_database(), OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const mvcc::boltfile::Meta meta, mvcc::boltfile::ReadMeta(*file));
  RETURN_IF_ERROR(file->SyncData());  // Another program has written the pages.
  return CommitEtcdDatabase(env, paths, *file, meta).status();
}

StatusOr<uint64_t> EtcdDatabaseBytes(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const auto file, env.Open(paths.etcd_database(), OpenMode::kRead));
  const StatusOr<mvcc::boltfile::Meta> meta = mvcc::boltfile::ReadMeta(*file);
  return meta.ok() ? StatusOr<uint64_t>(meta->pages * meta->page_bytes) : file->Size();
}

StatusOr<bool> HasOwnEtcdDatabase(Env& env, const DataPaths& paths) {
  const StateFile marker(env, paths.member, kSnapDbMarker);
  ASSIGN_OR_RETURN(const bool has_marker, env.CheckExists(marker.path()));
  if (!has_marker) return false;
  // The marker is read last, so that it also lists a file that is being replaced right now.
  ASSIGN_OR_RETURN(const std::optional<uint64_t> number,
                   ReadTransactionNumber(env, paths.etcd_database()));
  ASSIGN_OR_RETURN(const auto numbers, marker.Read());
  if (!number || !numbers) return false;
  const std::vector<std::string> own = absl::StrSplit(*numbers, '\n');
  return std::ranges::find(own, std::to_string(*number)) != own.end();
}

StatusOr<std::optional<mvcc::boltfile::DatabaseSummary>> ReadOwnEtcdDatabase(
    Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env, paths));
  if (!own) return std::nullopt;
  const auto summary = mvcc::boltfile::ReadDatabaseSummary(env, paths.etcd_database());
  if (absl::IsDataLoss(summary.status())) return std::nullopt;
  RETURN_IF_ERROR(summary.status());
  return *summary;
}

}  // namespace kvorum::server
