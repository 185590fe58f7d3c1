#pragma once
// Sync marks: proof, stored in a segment, that all earlier bytes of the segment had been synced.
//
// A mark is a checksum record with one more protobuf field, which etcd and older releases ignore.
// Its value is the segment's random key XOR the offset of the mark's frame. The record at offset 0
// therefore holds the key itself. Clients never see the key, so a stored value cannot imitate a
// mark, and a mark that is copied to another offset or segment is invalid. wal/format.md has the
// bytes.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "wal/record_format.h"

namespace kvorum::wal {

// The protobuf tag of field 1000 with wire type fixed64.
inline constexpr std::string_view kSyncMarkTag = "\xc1\x3e";
inline constexpr uint64_t kSyncMarkFieldBytes = kSyncMarkTag.size() + sizeof(uint64_t);
inline constexpr uint64_t kMaxSyncMarkFrameBytes = 32;

constexpr uint64_t SyncMarkValue(uint64_t key, uint64_t offset) { return key ^ offset; }

// Returns the mark's value if `bytes` begins with a frame that has the form of a sync mark.
inline std::optional<uint64_t> ParseSyncMark(std::string_view bytes) {
  if (bytes.size() < kFrameWordBytes) return std::nullopt;
  const uint64_t end = kFrameWordBytes + DecodeFrameWord(ReadLittleEndian64(bytes)).record_bytes;
  if (end < kFrameWordBytes + kSyncMarkFieldBytes || end > kMaxSyncMarkFrameBytes ||
      end > bytes.size()) {
    return std::nullopt;
  }
  const std::string_view field = bytes.substr(end - kSyncMarkFieldBytes, kSyncMarkFieldBytes);
  if (!field.starts_with(kSyncMarkTag)) return std::nullopt;
  return ReadLittleEndian64(field.substr(kSyncMarkTag.size()));
}

}  // namespace kvorum::wal
