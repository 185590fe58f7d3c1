#pragma once
// LogicalRows iterates over all rows of etcd's buckets, skipping those that are compacted but not
// yet purged. It counts the rows to detect an incomplete scan.

#include <memory>
#include <optional>
#include <string>

#include "mvcc/backend/backend.h"
#include "mvcc/revision_set.h"

namespace kvorum::mvcc {

class LogicalRows : public Iterator {
 public:
  // `rows` is a Backend::NewFullIterator and `dead` is the dead set at the same point in time.
  // `settled` is the last compacted revision, or nullopt if a compaction is in progress.
  LogicalRows(std::unique_ptr<Iterator> rows, std::shared_ptr<const RevisionSet> dead,
              std::optional<Revision> settled);

  bool Valid() const override { return rows_->Valid() && rows_->bucket() != Bucket::kLocal; }
  void Next() override;
  // Seeking disables the row count, except that Seek("") restarts both the scan and the count.
  void Seek(std::string_view key) override;
  Bucket bucket() const override { return rows_->bucket(); }
  std::string_view key() const override { return rows_->key(); }
  std::string_view value() const override { return rows_->value(); }
  // At the end of the scan, returns DataLoss if the row count differs from the one stored by the
  // commit being read. A scan in this RocksDB version can end early without an error.
  Status status() const override { return status_.ok() ? rows_->status() : status_; }
  // Returns the store's revision at that commit. Valid only after the scan has ended.
  Revision revision() const { return revision_; }

 private:
  void SkipDead();
  void Note();
  void CheckCount();
  bool Compacting() const;

  const std::unique_ptr<Iterator> rows_;
  const std::shared_ptr<const RevisionSet> dead_;
  const std::optional<Revision> settled_;
  bool counting_ = true;
  int64_t key_rows_ = 0;
  int64_t skipped_rows_ = 0;
  std::string scheduled_;
  std::string finished_;
  Revision revision_;
  Status status_;
};

}  // namespace kvorum::mvcc
