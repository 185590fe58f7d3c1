#pragma once
// Decoder reads records from a sequence of WAL segments, verifies the checksum chain, and
// distinguishes a torn write from corruption.
//
// A segment ends cleanly at a zero length word, or at an end of file on a frame boundary. Decoding
// then continues with the next segment. There are three kinds of error (see wal/format.md):
//   - kOutOfRange ("unexpected EOF"): the record was being written when the host crashed.
//     IsRepairable() recognizes this status. Corruption can look the same, and segment_tail.h
//     distinguishes the two.
//   - kDataLoss: the segment is corrupt.
//   - The Env's error: the file could not be read.
// Next() must not be called after an error, but valid_bytes() still returns the end of the
// segment's valid records.
//
// Length words are checked against the file size, so no allocation exceeds the size of the file.
// Not thread-safe. Follows etcd server/storage/wal/decoder.go.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "proto/record.pb.h"
#include "wal/record_format.h"

namespace kvorum::wal {

// A segment to read. `file` must outlive the decoder. `name` has no directory and is used in error
// messages.
struct DecoderInput {
  std::string name;
  File* file = nullptr;
  uint64_t size = 0;
};

struct Record {
  RecordType type{};
  std::string_view data;  // Valid until the next call to Next().
};

class Decoder {
 public:
  explicit Decoder(std::vector<DecoderInput> inputs);

  // Reads one record into `*record`. Returns false at the clean end of the last segment. Checksum
  // records are verified and skipped. Records of unknown types are returned.
  StatusOr<bool> Next(Record* record);

  // Discards the read-ahead buffer and sets the current segment's size to `size`. This is for
  // reading a segment that is still being written.
  void Refresh(uint64_t size);
  // Continues with `next`, the successor of the last segment. REQUIRES: Next() has returned false.
  void Continue(DecoderInput next);

  // Moves to the frame boundary `offset` of the current segment, with `crc` as the running
  // checksum.
  void Seek(uint64_t offset, uint32_t crc);

  // Prefixes `status` with the path and offset of the record that Next() last returned or failed
  // to read. `dir` is the directory of the segments.
  Status WithPosition(const Status& status, const std::string& dir) const;

  bool AtLastInput() const { return current_ + 1 == inputs_.size(); }
  // Returns the end offset of the valid records read from the current segment, which is the last
  // segment once all input is read.
  uint64_t valid_bytes() const { return valid_bytes_; }
  // Returns the running checksum after the last valid record.
  uint32_t crc() const { return crc_; }

 private:
  // Returns the length word of the next frame, or 0 at the clean end of the segment.
  StatusOr<uint64_t> ReadWord();
  StatusOr<std::string_view> ReadBody(FrameSize size);
  // Returns `n` bytes at `offset` of the current segment, or fewer at the end of the file.
  StatusOr<std::string_view> ReadAt(uint64_t offset, uint64_t n);
  // Parses the record at the start of `body` into message_, and verifies and advances the checksum.
  Status Check(std::string_view body, FrameSize size);
  Status CheckCrcRecord();
  bool IsTorn(std::string_view body) const;
  const DecoderInput& input() const { return inputs_[current_]; }

  std::vector<DecoderInput> inputs_;
  size_t current_ = 0;
  uint64_t valid_bytes_ = 0;
  uint64_t record_offset_ = 0;        // Offset of the last record read or attempted.
  uint64_t previous_end_offset_ = 0;  // End of the previous segment's records.
  uint32_t crc_ = 0;
  walpb::Record message_;

  // The read-ahead buffer for the current segment.
  std::string window_;
  uint64_t window_offset_ = 0;
};

// Returns the status for a truncated record. Its message begins with etcd's "unexpected EOF".
Status UnexpectedEof(std::string_view detail = "");
bool IsUnexpectedEof(const Status& status);

}  // namespace kvorum::wal
