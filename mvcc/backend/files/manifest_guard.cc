#include "mvcc/backend/files/manifest_guard.h"

#include <cstdint>
#include <utility>

#include "base/log/log.h"

namespace kvorum::mvcc {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

std::string LastComponent(const std::string& path) { return path.substr(path.rfind('/') + 1); }
bool IsManifestPath(const std::string& path) {
  return LastComponent(path).starts_with("MANIFEST-");
}
bool IsCurrentPath(const std::string& path) { return LastComponent(path) == "CURRENT"; }
bool IsGuardedPath(const std::string& path) {
  return path.ends_with(".sst") || IsManifestPath(path);
}

}  // namespace

// Reports the errors after which RocksDB abandons a MANIFEST.
class ManifestGuard::ManifestFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ManifestFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path,
               ManifestGuard* guard)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), owner_(*guard) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    return Report(target()->Append(data, options, context));
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* context) override {
    return Report(target()->Append(data, options, verification, context));
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* context) override {
    return Report(target()->Flush(options, context));
  }
  IOStatus RangeSync(uint64_t offset, uint64_t bytes, const IOOptions& options,
                     IODebugContext* context) override {
    return Report(target()->RangeSync(offset, bytes, options, context));
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* context) override {
    return Report(target()->Sync(options, context));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* context) override {
    return Report(target()->Fsync(options, context));
  }

 private:
  IOStatus Report(IOStatus status) {
    if (!status.ok()) owner_.OnManifestError(path_);
    return status;
  }

  const std::string path_;
  ManifestGuard& owner_;
};

class ManifestGuard::SyncedDirectory : public rocksdb::FSDirectoryWrapper {
 public:
  SyncedDirectory(std::unique_ptr<rocksdb::FSDirectory> directory, ManifestGuard* guard)
      : FSDirectoryWrapper(std::move(directory)), owner_(*guard) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* context) override {
    return FsyncWithDirOptions(options, context, rocksdb::DirFsyncOptions());
  }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* context,
                               const rocksdb::DirFsyncOptions& purpose) override {
    IOStatus status = FSDirectoryWrapper::FsyncWithDirOptions(options, context, purpose);
    owner_.OnDirectorySync(status.ok());
    return status;
  }

 private:
  ManifestGuard& owner_;
};

bool ManifestGuard::in_doubt() const {
  absl::MutexLock lock(&mutex_);
  return in_doubt_;
}

IOStatus ManifestGuard::NewWritableFile(const std::string& path, const FileOptions& options,
                                        std::unique_ptr<rocksdb::FSWritableFile>* result,
                                        IODebugContext* context) {
  const bool is_manifest = IsManifestPath(path);
  if (IsGuardedPath(path)) {
    absl::MutexLock lock(&mutex_);
    if (is_manifest) in_doubt_ = true;
    if (in_doubt_) unreachable_.insert(LastComponent(path));
  }
  IOStatus status = target()->NewWritableFile(path, options, result, context);
  if (status.ok() && is_manifest) {
    *result = std::make_unique<ManifestFile>(std::move(*result), path, this);
  }
  return status;
}

IOStatus ManifestGuard::NewDirectory(const std::string& path, const IOOptions& options,
                                     std::unique_ptr<rocksdb::FSDirectory>* result,
                                     IODebugContext* context) {
  IOStatus status = target()->NewDirectory(path, options, result, context);
  if (status.ok()) *result = std::make_unique<SyncedDirectory>(std::move(*result), this);
  return status;
}

IOStatus ManifestGuard::RenameFile(const std::string& from, const std::string& to,
                                   const IOOptions& options, IODebugContext* context) {
  if (!IsCurrentPath(to)) return target()->RenameFile(from, to, options, context);
  {
    absl::MutexLock lock(&mutex_);
    unreachable_.clear();  // On a network file system, a rename may fail and still take effect.
  }
  IOStatus status = target()->RenameFile(from, to, options, context);
  absl::MutexLock lock(&mutex_);
  if (status.ok()) switching_thread_ = std::this_thread::get_id();
  return status;
}

IOStatus ManifestGuard::DeleteFile(const std::string& path, const IOOptions& options,
                                   IODebugContext* context) {
  if (IsGuardedPath(path)) {
    absl::MutexLock lock(&mutex_);
    if (in_doubt_ && unreachable_.erase(LastComponent(path)) == 0) {
      deferred_paths_.insert(path);
      return IOStatus::OK();
    }
  }
  return target()->DeleteFile(path, options, context);
}

void ManifestGuard::OnManifestError(const std::string& path) {
  absl::MutexLock lock(&mutex_);
  if (unreachable_.contains(LastComponent(path))) return;
  in_doubt_ = true;
  unreachable_.clear();
}

void ManifestGuard::OnDirectorySync(bool succeeded) {
  std::set<std::string> paths;
  {
    absl::MutexLock lock(&mutex_);
    if (switching_thread_ != std::this_thread::get_id()) return;
    switching_thread_ = {};
    if (!succeeded) return;
    in_doubt_ = false;
    unreachable_.clear();
    paths.swap(deferred_paths_);
  }
  for (const std::string& path : paths) {
    const IOStatus status = target()->DeleteFile(path, {}, nullptr);
    if (status.ok() || status.IsPathNotFound()) continue;
    LOG_WARN("failed to delete an obsolete file of the RocksDB backend", {"path", path},
             {"error", status.ToString()});
  }
}

}  // namespace kvorum::mvcc
