#pragma once
// Scans all rows of bucket `key` to rebuild the index. See Backend::VisitHistory.

#include <rocksdb/db.h>

#include <functional>
#include <string_view>

#include "base/status.h"
#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// Reads the row summaries (row_summaries.h) of files that have them, and the rows of all other
// files.
// REQUIRES: no concurrent writes. RocksDB compactions may run.
Status ScanHistory(rocksdb::DB& db, const HistoryVisitor& visit);

}  // namespace kvorum::mvcc
