#pragma once
// FieldStream reads the Protobuf fields of an object as its chunks arrive. The caller learns the
// size of a field before it is buffered, and can reject it, skip it or descend into it.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/wire.h"

namespace kvorum::backup {

class FieldStream {
 public:
  // The start of a length-delimited field. All members are 0 for any other field.
  struct Prefix {
    uint64_t tag = 0;
    uint64_t value_bytes = 0;
    size_t bytes = 0;  // The size of the tag and the length.
  };

  // `reader` must outlive this.
  explicit FieldStream(EnvelopeReader& reader) : reader_(reader) {}

  // Returns the number of bytes that have been consumed.
  uint64_t offset() const { return total_bytes_ - unread_.size(); }

  // Describes the next field without consuming it. Returns nullopt at the end of the object.
  StatusOr<std::optional<Prefix>> Peek() {
    RETURN_IF_ERROR(Fill(2 * kMaxVarintBytes));
    if (unread_.empty()) return std::nullopt;
    std::string_view rest = unread_;
    Prefix prefix;
    if (!ReadVarint(&rest, &prefix.tag) || (prefix.tag & 7) != wire::kBytes ||
        !ReadVarint(&rest, &prefix.value_bytes)) {
      return Prefix();
    }
    prefix.bytes = unread_.size() - rest.size();
    return prefix;
  }

  // Buffers and consumes the field that Peek has described. The result is valid until the next
  // call, and nullopt if the field is malformed. REQUIRES: the caller has bounded its size.
  StatusOr<std::optional<wire::Field>> Take(const Prefix& prefix) {
    RETURN_IF_ERROR(Fill(prefix.bytes + prefix.value_bytes));
    wire::Field field;
    if (!wire::ReadField(&unread_, &field)) return std::nullopt;
    return field;
  }

  // Consumes only the prefix of the field that Peek has described.
  void Enter(const Prefix& prefix) { unread_.remove_prefix(prefix.bytes); }

  // Consumes `size` bytes, and appends them to `out` unless that is null. Returns false if the
  // object ends first.
  StatusOr<bool> Consume(uint64_t size, std::string* out) {
    while (size > 0) {
      RETURN_IF_ERROR(Fill(1));
      if (unread_.empty()) return false;
      const size_t taken = std::min<uint64_t>(size, unread_.size());
      if (out != nullptr) out->append(unread_.substr(0, taken));
      unread_.remove_prefix(taken);
      size -= taken;
    }
    return true;
  }

 private:
  // Reads until `size` bytes are unread or the object ends.
  Status Fill(size_t size) {
    while (unread_.size() < size) {
      ASSIGN_OR_RETURN(const std::string chunk, reader_.Next());
      if (chunk.empty()) break;
      total_bytes_ += chunk.size();
      unread_ = buffer_.erase(0, buffer_.size() - unread_.size()).append(chunk);
    }
    return absl::OkStatus();
  }

  EnvelopeReader& reader_;
  std::string buffer_;
  std::string_view unread_;  // A suffix of `buffer_`.
  uint64_t total_bytes_ = 0;
};

}  // namespace kvorum::backup
