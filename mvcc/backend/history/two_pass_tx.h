#pragma once
// An Iterator for a caller that needs the sizes of all rows before reading them. Until the first
// Seek, large values are replaced by zeros of the same length. The lengths come from the row
// summaries (row_summaries.h), so those values are not read from disk.

#include <rocksdb/db.h>

#include <memory>

#include "mvcc/backend/backend.h"
#include "mvcc/backend/read_tx.h"

namespace kvorum::mvcc {

// Returns an iterator at the first row. The first pass may include rows that were already purged.
std::unique_ptr<Iterator> NewTwoPassTx(rocksdb::DB& db, ReadTxOptions options);

}  // namespace kvorum::mvcc
