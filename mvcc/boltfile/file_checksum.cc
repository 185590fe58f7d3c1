#include "mvcc/boltfile/file_checksum.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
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

StatusOr<uint32_t> ChecksumDataPages(File& file, const Meta& meta) {
  const uint64_t end = meta.pages * meta.page_bytes;
  uint32_t crc = 0;
  std::string chunk;
  for (uint64_t offset = kFirstDataPage * meta.page_bytes; offset < end; offset += chunk.size()) {
    chunk.resize(std::min(kFileChecksumChunkBytes, end - offset));
    ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, chunk));
    if (read < chunk.size()) return absl::DataLossError("database file is truncated");
    crc = Crc32c(crc, chunk);
  }
  return crc;
}

}  // namespace

Status AddFileChecksum(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(*file));
  ASSIGN_OR_RETURN(const uint32_t crc, ChecksumDataPages(*file, meta));
  std::string stored = FileChecksumLabel(meta);
  AppendLittleEndian64(&stored, crc);
  RETURN_IF_ERROR(file->WriteAt(kFileChecksumOffset, stored));
  return file->Close();
}

Status VerifyFileChecksum(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const Meta meta, ReadMeta(*file));
  const std::string label = FileChecksumLabel(meta);
  std::string stored(label.size() + sizeof(uint64_t), '\0');
  RETURN_IF_ERROR(file->ReadAt(kFileChecksumOffset, stored).status());
  if (!stored.starts_with(label)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint32_t crc, ChecksumDataPages(*file, meta));
  if (crc == ReadLittleEndian64(std::string_view(stored).substr(label.size()))) {
    return absl::OkStatus();
  }
  return absl::DataLossError("checksum mismatch in the data pages");
}

}  // namespace kvorum::mvcc::boltfile
