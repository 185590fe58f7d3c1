#include "mvcc/backend/files/reserving_file_system.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

namespace kvorum::mvcc {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr size_t kTableStepBytes = 1 << 20;

thread_local bool tables_refused_here = false;

bool IsTable(const std::string& path) { return path.ends_with(".sst"); }

// Converts EDQUOT to NoSpace. The status has no errno, but its message ends with the errno's text.
IOStatus WithQuota(IOStatus status) {
  if (!status.IsIOError() || status.subcode() != IOStatus::kNone) return status;
  const std::string text = status.ToString();
  return text.ends_with(std::strerror(EDQUOT)) ? IOStatus::NoSpace(text) : status;
}

class ReservingWritableFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ReservingWritableFile(std::unique_ptr<rocksdb::FSWritableFile> target, bool table)
      : FSWritableFileOwnerWrapper(std::move(target)), table_(table) {}

  using FSWritableFileOwnerWrapper::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    return WithQuota(target()->Append(data, options, context));
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* context) override {
    return WithQuota(target()->Append(data, options, verification, context));
  }
  IOStatus Truncate(uint64_t size, const IOOptions& options, IODebugContext* context) override {
    return WithQuota(target()->Truncate(size, options, context));
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* context) override {
    return WithQuota(target()->Flush(options, context));
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* context) override {
    return WithQuota(target()->Sync(options, context));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* context) override {
    return WithQuota(target()->Fsync(options, context));
  }
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    return WithQuota(target()->Close(options, context));
  }
  void SetPreallocationBlockSize(size_t size) override {
    target()->SetPreallocationBlockSize(table_ ? std::min(size, kTableStepBytes) : size);
  }

 private:
  const bool table_;
};

class ReservingFileSystem : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "KvorumRoomFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* context) override {
    if (tables_refused_here && IsTable(path)) return IOStatus::NoSpace(path);
    return Wrap(path, target()->NewWritableFile(path, options, result, context), result);
  }
  IOStatus ReopenWritableFile(const std::string& path, const FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* result,
                              IODebugContext* context) override {
    return Wrap(path, target()->ReopenWritableFile(path, options, result, context), result);
  }
  IOStatus CreateDirIfMissing(const std::string& directory, const IOOptions& options,
                              IODebugContext* context) override {
    return WithQuota(target()->CreateDirIfMissing(directory, options, context));
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* context) override {
    return WithQuota(target()->RenameFile(from, to, options, context));
  }

 private:
  static IOStatus Wrap(const std::string& path, IOStatus opened,
                       std::unique_ptr<rocksdb::FSWritableFile>* file) {
    if (IsTable(path) && IsAccessDenied(opened)) return IOStatus::NoSpace(opened.ToString());
    if (!opened.ok()) return WithQuota(std::move(opened));
    *file = std::make_unique<ReservingWritableFile>(std::move(*file), IsTable(path));
    return opened;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewReservingFileSystem(
    const std::shared_ptr<rocksdb::FileSystem>& target) {
  return std::make_shared<ReservingFileSystem>(target);
}

bool IsAccessDenied(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  return text.ends_with(std::strerror(EACCES)) || text.ends_with(std::strerror(EPERM));
}

void RefuseTablesHere(bool refuse) { tables_refused_here = refuse; }

}  // namespace kvorum::mvcc
