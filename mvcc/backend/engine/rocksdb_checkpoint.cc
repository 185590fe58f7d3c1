#include "mvcc/backend/engine/rocksdb_checkpoint.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "mvcc/backend/directory/store_version.h"
#include "mvcc/backend/directory/version_view.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/read_tx.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {
namespace {

// Pinning takes microseconds, so it seldom coincides with a new version even once.
constexpr int kMaxPinAttempts = 10;

class RocksDbCheckpoint final : public Checkpoint {
 public:
  RocksDbCheckpoint(Env& env, std::string directory, uint64_t origin)
      : env_(env), directory_(std::move(directory)), origin_(origin) {}

  // Returns false if RocksDB has installed another version meanwhile.
  StatusOr<bool> Pin(rocksdb::DB& db);

  uint64_t origin() const override { return origin_; }
  const std::vector<FileSize>& files() const override { return files_; }
  StatusOr<std::string> Read(size_t file, uint64_t offset, size_t max_bytes) override;
  Status VisitMembership(const std::function<Status(const Iterator&)>& visit) override;

 private:
  Status ListFiles(const std::vector<std::string>& live_files, uint64_t manifest_bytes);

  Env& env_;
  const std::string directory_;
  const uint64_t origin_;
  std::unique_ptr<rocksdb::Iterator> pin_;
  StoreVersion version_;
  std::vector<FileSize> files_;
  std::unique_ptr<File> open_;  // The SST file that was read last.
  size_t open_number_ = 0;      // Its position in `files_`.
};

StatusOr<bool> RocksDbCheckpoint::Pin(rocksdb::DB& db) {
  const auto version_number = [&db] {
    uint64_t number = 0;
    db.GetIntProperty(rocksdb::DB::Properties::kCurrentSuperVersionNumber, &number);
    return number;
  };
  const uint64_t before = version_number();
  pin_.reset(db.NewIterator(rocksdb::ReadOptions()));
  std::vector<std::string> live_files;
  uint64_t manifest_bytes = 0;
  RETURN_IF_ERROR(
      FromRocksDb(db.GetLiveFiles(live_files, &manifest_bytes, /*flush_memtable=*/false)));
  if (version_number() != before) return false;
  const Status listed = ListFiles(live_files, manifest_bytes);
  // The iterator does not pin the MANIFEST, which RocksDB may have replaced.
  if (absl::IsNotFound(listed) && version_number() != before) return false;
  RETURN_IF_ERROR(listed);
  return true;
}

Status RocksDbCheckpoint::ListFiles(const std::vector<std::string>& live_files,
                                    uint64_t manifest_bytes) {
  std::vector<std::string> tables;
  for (const std::string& path : live_files) {
    std::string name = path.substr(path.rfind('/') + 1);
    if (name.starts_with("MANIFEST-")) version_.manifest_name = name;
    if (name.ends_with(".sst")) tables.push_back(std::move(name));
  }
  ASSIGN_OR_RETURN(version_.manifest, env_.ReadFile(JoinPath(directory_, version_.manifest_name)));
  if (version_.manifest.size() < manifest_bytes) {
    return absl::InternalError(StrCat(version_.manifest_name, " is shorter than RocksDB reports"));
  }
  version_.manifest.resize(manifest_bytes);
  // The oldest files come first, because they are the most likely to be in a later checkpoint too.
  std::ranges::sort(tables, {}, [](const std::string& name) {
    return std::pair(name.size(), std::string_view(name));
  });
  for (std::string& name : tables) {
    ASSIGN_OR_RETURN(const FileInfo info, env_.Stat(JoinPath(directory_, name)));
    files_.push_back({.name = std::move(name), .bytes = info.size});
  }
  files_.push_back({.name = version_.manifest_name, .bytes = manifest_bytes});
  files_.push_back({.name = "CURRENT", .bytes = version_.manifest_name.size() + 1});
  return absl::OkStatus();
}

StatusOr<std::string> RocksDbCheckpoint::Read(size_t file, uint64_t offset, size_t max_bytes) {
  const auto& [name, size] = files_[file];
  if (name == "CURRENT") return (version_.manifest_name + "\n").substr(offset, max_bytes);
  if (name == version_.manifest_name) return version_.manifest.substr(offset, max_bytes);
  if (open_ == nullptr || open_number_ != file) {
    ASSIGN_OR_RETURN(open_, env_.Open(JoinPath(directory_, name), OpenMode::kRead));
    open_number_ = file;
  }
  std::string bytes(std::min<uint64_t>(max_bytes, size - offset), '\0');
  ASSIGN_OR_RETURN(const size_t read, open_->ReadAt(offset, bytes));
  if (read < bytes.size()) return absl::InternalError(StrCat(name, " has become shorter"));
  return bytes;
}

// The backend's own iterators also see the commits after the checkpoint, so this opens its version.
Status RocksDbCheckpoint::VisitMembership(const std::function<Status(const Iterator&)>& visit) {
  const std::unique_ptr<Env> view = NewVersionView(env_, directory_, version_);
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(*view);
  rocksdb::Options options = MakeRocksDbOptions({}, rocksdb_env.get());
  KeepFewFilesOpen(&options);
  options.skip_stats_update_on_db_open = true;
  std::unique_ptr<rocksdb::DB> db;
  RETURN_IF_ERROR(FromRocksDb(OpenDb(options, directory_, DbAccess::kReadOnly, &db)));
  for (const auto& [first, end] :
       {std::pair(Bucket::kCluster, Bucket::kKey), std::pair(Bucket::kMembers, Bucket::kLocal)}) {
    const std::unique_ptr<Iterator> rows = NewReadTx(*db, {.lower = BackendKey(first, ""),
                                                           .upper = BackendKey(end, ""),
                                                           .seek_bucket = first,
                                                           .reading = Reading::kScan});
    for (; rows->Valid(); rows->Next()) RETURN_IF_ERROR(visit(*rows));
    RETURN_IF_ERROR(rows->status());
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<Checkpoint>> NewRocksDbCheckpoint(rocksdb::DB& db, Env& env,
                                                           const std::string& directory,
                                                           uint64_t origin) {
  for (int attempt = 0; attempt < kMaxPinAttempts; ++attempt) {
    auto checkpoint = std::make_unique<RocksDbCheckpoint>(env, directory, origin);
    ASSIGN_OR_RETURN(const bool pinned, checkpoint->Pin(db));
    if (pinned) return checkpoint;
  }
  return absl::UnavailableError("the files of the RocksDB backend change too quickly");
}

}  // namespace kvorum::mvcc
