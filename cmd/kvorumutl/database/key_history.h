#pragma once
// Reads the key history of a bbolt file. Both functions return DataLoss for a damaged record.

#include <functional>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/key_value_view.h"
#include "mvcc/revision.h"

namespace kvorum::utl {

// Returns the revision of the last compaction, finished or not, or mvcc::kNeverCompacted.
StatusOr<Revision> ReadCompactedRevision(const mvcc::boltfile::Reader& reader);

using KeyRowVisitor = std::function<void(const mvcc::RowKey&, std::string_view row_key,
                                         std::string_view value, const mvcc::KeyValueView&)>;
// Visits the records of bucket `key` in revision order, including compacted ones that remain.
Status ForEachKeyRow(const mvcc::boltfile::Reader& reader, const KeyRowVisitor& visit);

}  // namespace kvorum::utl
