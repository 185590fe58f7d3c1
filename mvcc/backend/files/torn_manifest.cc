#include "mvcc/backend/files/torn_manifest.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/log/log.h"
#include "mvcc/backend/files/manifest_format.h"

namespace kvorum::mvcc {

namespace {

// A flush appends a second, short edit about RocksDB's log numbers before it syncs. An edit that
// adds an SST file is longer than this.
constexpr size_t kManifestShortEditBytes = 64;

constexpr size_t kManifestSectorBytes = 512;

bool LacksASector(std::string_view record, size_t offset) {
  while (!record.empty()) {
    const std::string_view part =
        record.substr(0, kManifestSectorBytes - offset % kManifestSectorBytes);
    if (part.find_first_not_of('\0') == std::string_view::npos) return true;
    record.remove_prefix(part.size());
    offset += part.size();
  }
  return false;
}

// Tries every offset, because the length of a damaged record cannot be trusted.
bool HasLongEditAfter(std::string_view tail, size_t offset) {
  while (++offset + kManifestHeaderBytes <= tail.size()) {
    const char type = tail[offset + kManifestTypeOffset];
    if (type != kManifestFullType && type != kManifestFirstType) continue;
    const std::string_view record = ManifestRecordAt(tail, offset);
    if (record.size() > kManifestShortEditBytes && IsIntactManifestRecord(record)) return true;
  }
  return false;
}

// Reads only the first `size` bytes of a file.
class FilePrefix : public rocksdb::FSSequentialFile {
 public:
  FilePrefix(std::unique_ptr<rocksdb::FSSequentialFile> file, uint64_t size)
      : file_(std::move(file)), left_(size) {}

  rocksdb::IOStatus Read(size_t n, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status =
        file_->Read(std::min<uint64_t>(n, left_), options, result, scratch, context);
    if (status.ok()) left_ -= result->size();
    return status;
  }
  rocksdb::IOStatus Skip(uint64_t n) override {
    left_ -= std::min(n, left_);
    return file_->Skip(n);
  }

 private:
  const std::unique_ptr<rocksdb::FSSequentialFile> file_;
  uint64_t left_;
};

class TornManifestFileSystem : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "KvorumTornManifestFileSystem"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* result,
                                      rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->NewSequentialFile(path, options, result, context);
    if (!status.ok() || !path.substr(path.rfind('/') + 1).starts_with("MANIFEST-")) return status;
    uint64_t start = 0;
    std::string tail;
    status = ReadTail(path, &start, &tail);
    if (!status.ok()) return status;
    if (const std::optional<size_t> torn = FindTornManifestRecord(tail)) {
      LOG_WARN("ignored a torn write at the end of the RocksDB MANIFEST", {"path", path},
               {"offset", start + *torn});
      *result = std::make_unique<FilePrefix>(std::move(*result), start + *torn);
    }
    return status;
  }

 private:
  // Reads the last whole block and the rest of the file.
  rocksdb::IOStatus ReadTail(const std::string& path, uint64_t* start, std::string* tail) {
    uint64_t size = 0;
    rocksdb::IOStatus status = target()->GetFileSize(path, {}, &size, nullptr);
    *start = (std::max<uint64_t>(size / kManifestBlockBytes, 1) - 1) * kManifestBlockBytes;
    std::string scratch(size - *start, '\0');
    std::unique_ptr<rocksdb::FSSequentialFile> file;
    rocksdb::Slice bytes;
    if (status.ok()) status = target()->NewSequentialFile(path, {}, &file, nullptr);
    if (status.ok()) status = file->Skip(*start);
    if (status.ok()) status = file->Read(scratch.size(), {}, &bytes, scratch.data(), nullptr);
    if (status.ok()) *tail = bytes.ToString();
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithoutTornManifestTail(
    const std::shared_ptr<rocksdb::FileSystem>& target) {
  return std::make_shared<TornManifestFileSystem>(target);
}

std::optional<size_t> FindTornManifestRecord(std::string_view tail) {
  for (size_t offset = 0; offset + kManifestHeaderBytes <= tail.size();) {
    const std::string_view record = ManifestRecordAt(tail, offset);
    const bool is_padding = record.size() < kManifestHeaderBytes;
    if (!is_padding && !IsIntactManifestRecord(record)) {
      if (!LacksASector(record, offset) || HasLongEditAfter(tail, offset)) break;
      return offset;
    }
    offset += record.size();
  }
  return std::nullopt;
}

}  // namespace kvorum::mvcc
