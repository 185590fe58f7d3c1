#pragma once
// RowHeads: what the index wants to know of a file's rows, without their values.
//
// A start builds the index from all rows of bucket `key`. To read 20 GiB for the sake of a few
// bytes of each row takes longer than anything else a start does, so a file of large values carries
// these bytes beside them, among its properties: written with the file, gone with it, under a
// checksum of RocksDB's. They stay in the memory while the file is open, so they may be a small
// share of the values at most; a file of small values has none and is read itself.
//
//   heads     = first last row*
//   first, last = main, sub                  of the first and the last row, 8 bytes big-endian each
//   row       = main - main of the row before, 2 * sub + tombstone, shared, rest, key[shared..]
//               and, for a put: main - create revision, version, lease, size of the row's value
//
// Numbers of a row are varints; `shared` bytes of its key are those of the key before, `rest` come.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

struct RowHead {
  RowKey row;
  std::string_view key;
  // Of puts only.
  Revision created;
  int64_t version = 0;
  LeaseId lease;
  uint32_t row_bytes = 0;  // size of the row's value
};

// Of a row as it is stored; nothing if that is damaged.
std::optional<RowHead> ParseRowHead(std::string_view row_key, std::string_view value);

class RowHeadsBuilder {
 public:
  // Heads may take one part in so many of the values' bytes, and a little for a file of few rows.
  static constexpr size_t kValueShare = 32;
  static constexpr size_t kAlways = 4096;

  // In ascending order.
  void Add(const RowHead& head);
  // Gives up: a row is not what it should be.
  void Spoil();
  // Takes the bytes; nothing when there was no row, or the heads would have been too large.
  std::optional<std::string> Finish();

 private:
  bool spoilt_ = false;
  std::string rows_;
  size_t value_bytes_ = 0;
  RowRevision first_;
  RowRevision last_;
  std::string key_;  // of the row before
};

// Reads what a builder wrote; `bytes` must outlive it.
class RowHeadsReader {
 public:
  explicit RowHeadsReader(std::string_view bytes);

  // Whether bytes begin as they should; the rest may be asked only then.
  bool valid() const { return valid_; }
  const RowRevision& first() const { return first_; }
  const RowRevision& last() const { return last_; }

  // Goes to the next row; false at the end, and where the bytes are damaged.
  bool Next();
  // The current row; its key lives until Next.
  const RowHead& head() const { return head_; }
  // Asked when Next said false: whether the row before was the last one.
  bool complete() const { return valid_ && rest_.empty() && head_.row.revision == last_; }

 private:
  bool ReadRow();
  bool ReadKey();
  bool ReadPut();

  std::string_view rest_;
  bool valid_ = false;
  RowRevision first_;
  RowRevision last_;
  Revision main_;  // of the row before
  std::string key_;
  RowHead head_;
};

}  // namespace kvorum::mvcc
