#pragma once
// RowReader iterates over the `key` bucket in revision order, including pending rows.

#include <memory>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/revision.h"
#include "mvcc/store/pending_rows.h"

namespace kvorum::mvcc {

// Yields the backend's rows and then the later pending rows. If a commit happened between capturing
// the two, rows in both are returned once, from the backend. The reader pins the backend's files
// while it exists. Not thread-safe.
class RowReader {
 public:
  // REQUIRES: `pending` was captured before `committed` was created.
  RowReader(std::unique_ptr<Iterator> committed, std::vector<PendingRow> pending);

  bool Valid() const { return valid_; }
  void Next();
  // Accessors for the current row. The results are valid until Next.
  const RowKey& key() const { return key_; }
  std::string_view key_bytes() const { return key_bytes_; }
  std::string_view value() const { return value_; }
  // The caller must check this when Valid() becomes false.
  const Status& status() const { return status_; }

 private:
  void Load();

  const std::unique_ptr<Iterator> committed_;
  const std::vector<PendingRow> pending_;
  size_t next_pending_ = 0;
  int64_t offset_ = 0;  // The position within a run of tombstones.
  bool in_pending_ = false;

  bool valid_ = false;
  RowKey key_;
  std::string pending_key_;
  SharedBytes pending_value_;
  std::string_view key_bytes_;
  std::string_view value_;
  Status status_;
};

}  // namespace kvorum::mvcc
