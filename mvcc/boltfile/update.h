#pragma once
// DatabaseUpdate brings a bbolt file that DatabaseExport wrote up to a later state of the same
// store, by appending pages (format.md). It overwrites no page and writes no meta page, so the file
// keeps its old contents until the caller syncs it and stores meta().
//
//   DatabaseUpdate update(file, *Reader::Open(file), backend.NewFullIterator(), revision, limit);
//   while (!*update.Step()) {}
//
// Bucket `key` receives the later revisions and loses none. The file therefore keeps its
// `finishedCompactRev`, and the program that opens it completes the scheduled compaction. The other
// buckets are compared with the store leaf by leaf.
//
// Each Step does a bounded amount of work. The memory in use is one chunk, one row, the writer's
// open nodes, and one key for each leaf of a bucket other than `key`.
//
// Returns OutOfRange if the pages do not fit under the limit, and DataLoss if the file or the rows
// are damaged. The update is unusable after an error. Not thread-safe.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/boltfile/tree_writer.h"

namespace kvorum::mvcc::boltfile {

class DatabaseUpdate {
 public:
  // `reader` reads `file`, which must outlive this object, and whose last revision is `revision`.
  // No page is written beyond `bytes_max`. REQUIRES: `rows` is a fresh Backend::NewFullIterator,
  // and no compaction after `revision` has finished.
  DatabaseUpdate(File& file, Reader reader, std::unique_ptr<Iterator> rows, Revision revision,
                 uint64_t bytes_max);
  DatabaseUpdate(const DatabaseUpdate&) = delete;
  DatabaseUpdate& operator=(const DatabaseUpdate&) = delete;

  // Writes the next pages, and returns true if they were the last.
  StatusOr<bool> Step();

  // These describe the new state after the last Step. The meta page still has the old txid.
  const Meta& meta() const { return meta_; }
  Index index() const { return index_; }
  Revision revision() const { return revision_; }

 private:
  StatusOr<bool> Advance();
  Status BeginBucket();
  Status ListSubtrees(const TreeWriter::Subtree& tree);
  Status CompareLeaf();
  // Passes the first `count` old subtrees to the writer, except those that it has or has replaced.
  Status KeepSubtrees(size_t count);
  Status FinishBucket();
  StatusOr<Node> ReadNode(PageId page) const;
  // Returns true if the store's next row belongs to the leaf that was compared last.
  bool InLeaf() const;
  std::string_view value() const;
  Status NextRow();
  Status Flush();

  File& file_;
  const Reader reader_;
  const std::unique_ptr<Iterator> rows_;
  const uint64_t bytes_max_;
  Meta meta_ = reader_.meta();
  Index index_;
  Revision revision_;
  std::optional<std::string> finished_;  // The file's `finishedCompactRev`.

  std::string chunk_;                        // Pages that are not written yet.
  uint64_t end_ = meta_.pages * kPageBytes;  // The file offset of `chunk_`.
  size_t work_bytes_ = 0;                    // The size of the rows that this Step has read.
  PageOutput output_;
  TreeWriter root_{output_};
  size_t buckets_ = 0;  // Number of kEtcdBuckets started so far.

  // The current bucket. `tree_` is absent between buckets.
  Bucket bucket_ = Bucket::kLocal;
  PageId old_root_ = 0;
  std::optional<TreeWriter> tree_;
  // The leaves of the old tree. For `key`, the nodes that hang off its right edge instead.
  std::vector<TreeWriter::Subtree> old_;
  size_t compared_ = 0;   // The number of those that were compared or need no comparison.
  size_t passed_ = 0;     // The number of those that `tree_` has received or replaced.
  bool copying_ = false;  // True while the store's rows go to `tree_`.
};

}  // namespace kvorum::mvcc::boltfile
