#pragma once
// HistoryFiles classifies the SST files that hold rows of bucket `key`: those with usable row
// summaries (row_summaries.h), and the revision ranges whose rows must be read in full.

#include <rocksdb/db.h>

#include <vector>

#include "base/status.h"
#include "mvcc/backend/row_summaries.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

class HistoryFiles {
 public:
  // A range of revisions, inclusive at both ends.
  struct Stretch {
    RowRevision first;
    RowRevision last;
  };

  // Classifies the current SST files. Rows in memtables are not covered.
  static StatusOr<HistoryFiles> Of(rocksdb::DB& db);

  // Returns the summaries in revision order. No other file has rows within the range of any of
  // them.
  std::vector<RowSummariesReader>& summarized() { return summarized_; }
  // Returns the ranges of files that have no summaries or overlap another file, in no particular
  // order.
  const std::vector<Stretch>& unsummarized() const { return unsummarized_; }

 private:
  rocksdb::TablePropertiesCollection properties_;  // Owns the bytes that `summarized_` reads.
  std::vector<RowSummariesReader> summarized_;
  std::vector<Stretch> unsummarized_;
};

}  // namespace kvorum::mvcc
