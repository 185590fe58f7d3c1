#pragma once
// Row summaries: the metadata that the index needs from an SST file's rows, without the values.
//
// At startup the index is rebuilt from all rows of bucket `key`. Reading 20 GiB for a few bytes per
// row would dominate the startup time, so an SST file with large values stores those bytes in its
// table properties. They are written and deleted with the file, and RocksDB checksums them. They
// stay in memory while the file is open, so they are limited to a small fraction of the values'
// size. A file with small values has no summaries and is read in full.
//
//   summaries = first last row*
//   first, last = main, sub                  of the first and the last row, 8 bytes big-endian each
//   row       = main - main of the row before, 2 * sub + tombstone, shared, rest, key[shared..]
//               and, for a put: main - create revision, version, lease, size of the row's value
//
// The numbers in a row are varints. Keys are prefix-compressed: the first `shared` bytes come from
// the previous key, and `rest` bytes follow.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

struct RowSummary {
  RowKey row;
  std::string_view key;
  // The remaining fields are set only for puts.
  Revision created;
  int64_t version = 0;
  LeaseId lease;
  uint32_t row_bytes = 0;  // Size of the row's value.
};

// Returns the summary of a stored row, or nullopt if the row is corrupt.
std::optional<RowSummary> ParseRowSummary(std::string_view row_key, std::string_view value);

class RowSummariesBuilder {
 public:
  // Summaries may use 1/kValueShare of the values' size, plus kAlways bytes.
  static constexpr size_t kValueShare = 32;
  static constexpr size_t kAlways = 4096;

  // Adds a row. Rows must arrive in ascending order.
  void Add(const RowSummary& summary);
  // Discards the summaries of this file, for example because a row is corrupt.
  void Corrupt();
  // Returns the encoded summaries, or nullopt if there were no rows or they were discarded.
  std::optional<std::string> Finish();

 private:
  bool invalid_ = false;
  std::string rows_;
  size_t value_bytes_ = 0;
  RowRevision first_;
  RowRevision last_;
  std::string key_;  // The previous row's key.
};

// Decodes the output of RowSummariesBuilder. `bytes` must outlive the reader.
class RowSummariesReader {
 public:
  explicit RowSummariesReader(std::string_view bytes);

  // Returns true if the data is well-formed so far. first() and last() require that.
  bool valid() const { return valid_; }
  const RowRevision& first() const { return first_; }
  const RowRevision& last() const { return last_; }

  // Advances to the next row. Returns false at the end or on corrupt data.
  bool Next();
  // Returns the current row. Its key is valid until Next.
  const RowSummary& summary() const { return summary_; }
  // After Next returns false, returns true if all rows were read and false on corruption.
  bool complete() const { return valid_ && rest_.empty() && summary_.row.revision == last_; }

 private:
  bool ReadRow();
  bool ReadKey();
  bool ReadPut();

  std::string_view rest_;
  bool valid_ = false;
  RowRevision first_;
  RowRevision last_;
  Revision main_;  // The previous row's main revision.
  std::string key_;
  RowSummary summary_;
};

}  // namespace kvorum::mvcc
