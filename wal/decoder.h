#pragma once
// Decoder: reads records back from a sequence of segments, checks the checksum chain, and tells a
// torn end from damage.
//
// A segment ends at a zero length word or, on a frame boundary, with its bytes; the next one
// follows. The other ends, and what they mean (wal/format.md):
//   - unexpected EOF: a record that was being written when the machine stopped. Status kOutOfRange;
//     IsRepairable() knows it. Corruption can look the same; segment_tail.h tells them apart.
//   - damage: kDataLoss.
//   - the file could not be read: the Env's own error.
// After an error the decoder must not be asked again; valid_bytes() still tells where the good part
// of the segment ends.
//
// Memory: a length word is believed only as far as its file reaches, so nothing is allocated beyond
// the size of the file. Not thread-safe. Follows etcd server/storage/wal/decoder.go.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "proto/record.pb.h"
#include "wal/record_format.h"

namespace kvorum::wal {

// One segment to read; the file must outlive the decoder. `name` (without directory) is for
// messages.
struct DecoderInput {
  std::string name;
  File* file = nullptr;
  uint64_t size = 0;
};

struct Record {
  RecordType type{};
  std::string_view data;  // valid until the next call of Next()
};

class Decoder {
 public:
  explicit Decoder(std::vector<DecoderInput> inputs);

  // Reads one record into `*record`; false at the clean end of the last segment. Checksum records
  // are handled here and not returned; unknown types are returned as they are.
  StatusOr<bool> Next(Record* record);

  // For a reader beside the writer. Bytes read ahead are forgotten; the segment being read has
  // `size` bytes now.
  void Refresh(uint64_t size);
  // Goes on with `next`, which follows the last segment. REQUIRES: Next() has returned false.
  void Continue(DecoderInput next);

  // Continues at the frame boundary `offset` of the current segment, with the chain at `crc`.
  void Seek(uint64_t offset, uint32_t crc);

  // Prefixes `status` with the path and offset of the record that Next() last returned or failed
  // to read. `dir` is the directory of the segments.
  Status WithPosition(const Status& status, const std::string& dir) const;

  bool AtLastInput() const { return current_ + 1 == inputs_.size(); }
  // Where the good records of the segment being read end; after the end, of the last segment.
  uint64_t valid_bytes() const { return valid_bytes_; }
  // The chain's value after the last good record.
  uint32_t crc() const { return crc_; }

 private:
  // The length word of the next frame, 0 at a clean end of the segment.
  StatusOr<uint64_t> ReadWord();
  StatusOr<std::string_view> ReadBody(FrameSize size);
  // Up to `n` bytes at `offset` of the current segment, fewer at its end only.
  StatusOr<std::string_view> ReadAt(uint64_t offset, uint64_t n);
  // Parses the record at the front of `body` into message_ and moves the chain on.
  Status Check(std::string_view body, FrameSize size);
  Status CheckCrcRecord();
  bool IsTorn(std::string_view body) const;
  const DecoderInput& input() const { return inputs_[current_]; }

  std::vector<DecoderInput> inputs_;
  size_t current_ = 0;
  uint64_t valid_bytes_ = 0;
  uint64_t record_offset_ = 0;        // of the last record that was read or attempted
  uint64_t previous_end_offset_ = 0;  // where the records of the previous segment ended
  uint32_t crc_ = 0;
  walpb::Record message_;

  // A part of the current segment, read ahead.
  std::string window_;
  uint64_t window_offset_ = 0;
};

// The status of a record cut short; the text begins with etcd's "unexpected EOF".
Status UnexpectedEof(std::string_view detail = "");
bool IsUnexpectedEof(const Status& status);

}  // namespace kvorum::wal
