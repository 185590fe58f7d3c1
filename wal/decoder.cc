#include "wal/decoder.h"

#include <absl/strings/str_format.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/serialize.h"
#include "base/strings.h"

namespace kvorum::wal {
namespace {

constexpr uint64_t kReadAheadBytes = 256 * 1024;

bool AllZero(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == std::string_view::npos;
}

}  // namespace

Status UnexpectedEof(std::string_view detail) {
  return absl::OutOfRangeError(StrCat("unexpected EOF", detail));
}

bool IsUnexpectedEof(const Status& status) { return absl::IsOutOfRange(status); }

Decoder::Decoder(std::vector<DecoderInput> inputs) : inputs_(std::move(inputs)) {}

StatusOr<bool> Decoder::Next(Record* record) {
  while (current_ < inputs_.size()) {
    record_offset_ = valid_bytes_;
    ASSIGN_OR_RETURN(const uint64_t word, ReadWord());
    if (word == 0) {
      if (AtLastInput()) return false;
      ++current_;
      previous_end_offset_ = valid_bytes_;
      valid_bytes_ = 0;
      window_.clear();
      continue;
    }
    const FrameSize size = DecodeFrameWord(word);
    ASSIGN_OR_RETURN(const std::string_view body, ReadBody(size));
    RETURN_IF_ERROR(Check(body, size));
    valid_bytes_ += kFrameWordBytes + size.body_bytes();
    const auto type = static_cast<RecordType>(message_.type());
    if (type == RecordType::kCrc) continue;
    *record = {.type = type, .data = message_.data()};
    return true;
  }
  return false;
}

void Decoder::Refresh(uint64_t size) {
  inputs_[current_].size = size;
  window_.clear();
}

void Decoder::Continue(DecoderInput next) {
  // The finished segment is kept only for its name, which WithPosition() may need.
  inputs_ = {{.name = input().name}, std::move(next)};
  current_ = 1;
  previous_end_offset_ = valid_bytes_;
  valid_bytes_ = 0;
  window_.clear();
}

void Decoder::Seek(uint64_t offset, uint32_t crc) {
  valid_bytes_ = offset;
  crc_ = crc;
}

Status Decoder::WithPosition(const Status& status, const std::string& dir) const {
  std::string position = StrCat(JoinPath(dir, input().name), " at offset ", record_offset_);
  // A segment that ends too early is noticed only when the next one fails to continue the chain.
  if (record_offset_ == 0 && current_ > 0) {
    position = StrCat(JoinPath(dir, inputs_[current_ - 1].name), " at offset ",
                      previous_end_offset_, ", or ", position);
  }
  return WithContext(status, position);
}

StatusOr<uint64_t> Decoder::ReadWord() {
  ASSIGN_OR_RETURN(const std::string_view bytes, ReadAt(valid_bytes_, kFrameWordBytes));
  if (bytes.empty()) return 0;
  if (bytes.size() < kFrameWordBytes) return UnexpectedEof();
  return ReadLittleEndian64(bytes);
}

StatusOr<std::string_view> Decoder::ReadBody(FrameSize size) {
  // etcd's limit omits the length word itself. The second check below covers the difference.
  const int64_t limit = static_cast<int64_t>(input().size) - static_cast<int64_t>(valid_bytes_) -
                        static_cast<int64_t>(size.padding_bytes);
  if (static_cast<int64_t>(size.record_bytes) > limit) {
    return UnexpectedEof(absl::StrFormat(
        ": [wal] max entry size limit exceeded when reading \"%s\", recBytes: %d, fileSize(%d) - "
        "offset(%d) - padBytes(%d) = entryLimit(%d)",
        input().name, size.record_bytes, input().size, valid_bytes_, size.padding_bytes, limit));
  }
  const uint64_t begin = valid_bytes_ + kFrameWordBytes;
  if (begin + size.body_bytes() > input().size) return UnexpectedEof();
  ASSIGN_OR_RETURN(const std::string_view body, ReadAt(begin, size.body_bytes()));
  if (body.size() < size.body_bytes()) return UnexpectedEof();  // The file has shrunk.
  return body;
}

StatusOr<std::string_view> Decoder::ReadAt(uint64_t offset, uint64_t n) {
  const uint64_t window_end = window_offset_ + window_.size();
  if (offset < window_offset_ || offset + n > window_end) {
    const uint64_t left = input().size > offset ? input().size - offset : 0;
    window_.resize(std::min(left, std::max(n, kReadAheadBytes)));
    window_offset_ = offset;
    ASSIGN_OR_RETURN(const size_t read, input().file->ReadAt(offset, window_));
    window_.resize(read);
  }
  return std::string_view(window_).substr(offset - window_offset_, n);
}

Status Decoder::Check(std::string_view body, FrameSize size) {
  const bool parsed = ParseMessage(body.substr(0, size.record_bytes), &message_);
  if (!parsed) {
    if (IsTorn(body)) return UnexpectedEof();
    return absl::DataLossError("proto: cannot parse invalid wire-format data");
  }
  if (static_cast<RecordType>(message_.type()) == RecordType::kCrc) return CheckCrcRecord();

  const uint32_t computed = Crc32c(crc_, message_.data());
  if (computed != message_.crc()) {
    const std::string where =
        absl::StrFormat(": in file '%s' at position: %d", input().name, valid_bytes_);
    if (IsTorn(body)) return UnexpectedEof(where);
    return absl::DataLossError(absl::StrFormat("walpb: crc mismatch: expected: %x computed: %x%s",
                                               message_.crc(), computed, where));
  }
  crc_ = computed;
  return absl::OkStatus();
}

Status Decoder::CheckCrcRecord() {
  // A decoder that has just started has no running checksum yet, and adopts the stored value.
  if (crc_ != 0 && crc_ != message_.crc()) return absl::DataLossError("walpb: crc mismatch");
  crc_ = message_.crc();
  return absl::OkStatus();
}

// Segments are preallocated with zeros and disks write whole sectors, so an all-zero sector in the
// body was never written. Only the last segment can be torn (wal.h, invariant 2).
bool Decoder::IsTorn(std::string_view body) const {
  if (!AtLastInput()) return false;
  uint64_t offset = valid_bytes_ + kFrameWordBytes;
  while (!body.empty()) {
    const uint64_t n = std::min<uint64_t>(body.size(), kSectorBytes - offset % kSectorBytes);
    if (AllZero(body.substr(0, n))) return true;
    body.remove_prefix(n);
    offset += n;
  }
  return false;
}

}  // namespace kvorum::wal
