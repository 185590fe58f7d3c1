#pragma once
// The framing of WAL records, and the record types. wal/format.md describes the format.
//
// A frame consists of a little-endian length word, the record (a walpb.Record) and 0 to 7 zero
// bytes. Every frame thus starts at a multiple of 8, and a length word never spans two disk
// sectors.

#include <cstdint>

namespace kvorum::wal {

enum class RecordType : int64_t {
  kMetadata = 1,  // etcdserverpb.Metadata
  kEntry = 2,     // raftpb.Entry
  kState = 3,     // raftpb.HardState
  kCrc = 4,       // No data. Its crc field continues the checksum chain of the previous segment.
  kSnapshot = 5,  // walpb.Snapshot
};

inline constexpr uint64_t kFrameWordBytes = 8;
// The unit that a disk writes atomically. A torn write leaves a sector of zeros.
inline constexpr uint64_t kSectorBytes = 512;

// The two sizes in a length word.
struct FrameSize {
  uint64_t record_bytes = 0;   // The low 56 bits.
  uint64_t padding_bytes = 0;  // Bits 56-58, which are valid only if bit 63 is set.

  constexpr uint64_t body_bytes() const { return record_bytes + padding_bytes; }
};

constexpr FrameSize DecodeFrameWord(uint64_t word) {
  const uint64_t padding = word >> 63 != 0 ? (word >> 56) & 0x7 : 0;
  return {.record_bytes = word & ((uint64_t{1} << 56) - 1), .padding_bytes = padding};
}

constexpr FrameSize FrameSizeFor(uint64_t record_bytes) {
  return {.record_bytes = record_bytes, .padding_bytes = (8 - record_bytes % 8) % 8};
}

constexpr uint64_t EncodeFrameWord(FrameSize size) {
  const uint64_t top = size.padding_bytes == 0 ? 0 : 0x80 | size.padding_bytes;
  return size.record_bytes | top << 56;
}

static_assert(kSectorBytes % kFrameWordBytes == 0, "a length word must not span two sectors");
static_assert(EncodeFrameWord(FrameSizeFor(4)) == 0x8400000000000004);
static_assert(EncodeFrameWord(FrameSizeFor(16)) == 16);
static_assert(DecodeFrameWord(0x8400000000000004).padding_bytes == 4);
static_assert(DecodeFrameWord(0x0400000000000004).padding_bytes == 0);

}  // namespace kvorum::wal
