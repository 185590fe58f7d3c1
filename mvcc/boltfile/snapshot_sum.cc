#include "mvcc/boltfile/snapshot_sum.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/sha256.h"
#include "base/strings.h"

namespace kvorum::mvcc::boltfile {
namespace {

// A file ends in a hash if its size is a multiple of this plus the size of the hash.
constexpr uint64_t kSectorBytes = 512;
constexpr size_t kChunkBytes = 1 << 20;

// Formats bytes as Go prints a slice: "[1 22 255]".
std::string ByteList(std::string_view bytes) {
  std::string list = "[";
  for (const char c : bytes) {
    StrAppend(&list, list.size() > 1 ? " " : "", static_cast<int>(static_cast<uint8_t>(c)));
  }
  return list + "]";
}

StatusOr<std::string> SumUpTo(File& file, uint64_t end) {
  Sha256 sum;
  std::string chunk(kChunkBytes, '\0');
  for (uint64_t at = 0; at < end;) {
    const size_t wanted = std::min<uint64_t>(chunk.size(), end - at);
    ASSIGN_OR_RETURN(const size_t n, file.ReadAt(at, std::span(chunk).first(wanted)));
    if (n == 0) return absl::DataLossError("snapshot file was truncated while it was being read");
    sum.Update(std::string_view(chunk).substr(0, n));
    at += n;
  }
  return sum.Finish();
}

}  // namespace

bool IsLengthWithoutHash(uint64_t bytes) { return bytes % kSectorBytes == 0; }

bool IsLengthWithHash(uint64_t bytes) { return bytes % kSectorBytes == Sha256::kSize; }

Status CheckSnapshotSum(File& file, uint64_t bytes) {
  if (!IsLengthWithHash(bytes)) {
    return absl::InvalidArgumentError("snapshot missing hash but --skip-hash-check=false");
  }
  const uint64_t end = bytes - Sha256::kSize;
  ASSIGN_OR_RETURN(const std::string found, SumUpTo(file, end));
  std::string expected(Sha256::kSize, '\0');
  RETURN_IF_ERROR(file.ReadAt(end, expected).status());
  if (found == expected) return absl::OkStatus();
  return absl::DataLossError(
      StrCat("expected sha256 ", ByteList(expected), ", got ", ByteList(found)));
}

}  // namespace kvorum::mvcc::boltfile
