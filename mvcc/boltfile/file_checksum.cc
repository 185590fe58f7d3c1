#include "mvcc/boltfile/file_checksum.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/strings.h"
#include "mvcc/boltfile/meta.h"

namespace kvorum::mvcc::boltfile {
namespace {

constexpr uint64_t kFileChecksumOffset = 128;
constexpr uint64_t kFileChecksumChunkBytes = 1 << 20;

// Returns the bytes that precede the checksum.
std::string FileChecksumLabel(const Meta& meta) {
  std::string label = "kvorumck";
  AppendLittleEndian64(&label, meta.txid);
  return label;
}

StatusOr<std::optional<uint64_t>> ReadStoredChecksum(File& file, const Meta& meta) {
  const std::string label = FileChecksumLabel(meta);
  std::string stored(label.size() + sizeof(uint64_t), '\0');
  RETURN_IF_ERROR(file.ReadAt(kFileChecksumOffset, stored).status());
  if (!stored.starts_with(label)) return std::nullopt;
  return ReadLittleEndian64(std::string_view(stored).substr(label.size()));
}

StatusOr<uint32_t> ChecksumDataPages(File& file, const Meta& meta,
                                     const std::function<Status(const PageObserver&)>& scan) {
  const uint64_t end = meta.pages * meta.page_bytes;
  uint64_t offset = kFirstDataPage * meta.page_bytes;
  uint64_t wanted = offset;
  uint32_t crc = 0;
  std::string chunk;
  const PageObserver advance = [&](PageId, uint64_t pages) -> Status {
    wanted = std::min(end, wanted + pages * meta.page_bytes);
    for (; offset < wanted; offset += chunk.size()) {
      chunk.resize(std::min(kFileChecksumChunkBytes, end - offset));
      ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, chunk));
      if (read < chunk.size()) return absl::DataLossError("database file is truncated");
      crc = Crc32c(crc, chunk);
    }
    return absl::OkStatus();
  };
  if (scan) RETURN_IF_ERROR(scan(advance));
  RETURN_IF_ERROR(advance(0, meta.pages));
  return crc;
}

}  // namespace

Status AddFileChecksum(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(*file));
  ASSIGN_OR_RETURN(const uint32_t crc, ChecksumDataPages(*file, meta, nullptr));
  RETURN_IF_ERROR(StoreFileChecksum(*file, crc));
  return file->Close();
}

Status StoreFileChecksum(File& file, uint32_t crc) {
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(file));
  std::string stored = FileChecksumLabel(meta);
  AppendLittleEndian64(&stored, crc);
  return file.WriteAt(kFileChecksumOffset, stored);
}

StatusOr<std::string> ReadFileFingerprint(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(*file));
  ASSIGN_OR_RETURN(const auto stored, ReadStoredChecksum(*file, meta));
  return stored ? StrCat(meta.txid, " ", meta.pages, " ", *stored) : "";
}

Status VerifyFileChecksum(Env& env, const std::string& path,
                          const std::function<Status(const PageObserver&)>& scan) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(*file));
  ASSIGN_OR_RETURN(const auto stored, ReadStoredChecksum(*file, meta));
  if (!stored) return scan ? scan(nullptr) : absl::OkStatus();
  ASSIGN_OR_RETURN(const uint32_t crc, ChecksumDataPages(*file, meta, scan));
  if (crc == *stored) return absl::OkStatus();
  return absl::DataLossError("checksum mismatch in the data pages");
}

}  // namespace kvorum::mvcc::boltfile
