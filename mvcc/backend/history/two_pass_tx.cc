#include "mvcc/backend/history/two_pass_tx.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "mvcc/backend/history/history_files.h"
#include "mvcc/key_value_view.h"

namespace kvorum::mvcc {

namespace {

// Returns no files on an error, so that all values are read.
HistoryFiles FilesOf(rocksdb::DB& db) {
  StatusOr<HistoryFiles> files = HistoryFiles::Of(db);
  return files.ok() ? *std::move(files) : HistoryFiles();
}

class TwoPassTx : public Iterator {
 public:
  // List the files first, so that rows flushed between the two calls are read rather than missed.
  TwoPassTx(rocksdb::DB& db, ReadTxOptions options)
      : files_(FilesOf(db)), rows_(NewReadTx(db, std::move(options))) {
    FindSummaries();
  }

  bool Valid() const override { return status_.ok() && (summaries_ != nullptr || rows_->Valid()); }
  void Next() override {
    if (summaries_ == nullptr) {
      rows_->Next();
      FindSummaries();
    } else if (!ReadSummary()) {
      EndSummaries();
    }
  }
  void Seek(std::string_view key) override {
    summaries_ = nullptr;
    files_ = HistoryFiles();
    rows_->Seek(key);
  }
  Bucket bucket() const override { return summaries_ != nullptr ? Bucket::kKey : rows_->bucket(); }
  std::string_view key() const override { return summaries_ != nullptr ? key_ : rows_->key(); }
  std::string_view value() const override {
    return summaries_ != nullptr ? std::string_view(zeros_).substr(0, value_bytes_)
                                 : rows_->value();
  }
  Status status() const override { return status_.ok() ? rows_->status() : status_; }

 private:
  // Switches to a file's summaries if they cover the current row.
  void FindSummaries() {
    std::vector<RowSummariesReader>& summarized = files_.summarized();
    if (next_ >= summarized.size() || !rows_->Valid() || rows_->bucket() != Bucket::kKey) return;
    const std::optional<RowKey> row = ParseRowKey(rows_->key());
    if (!row) return;
    while (next_ < summarized.size() && summarized[next_].last() < row->revision) ++next_;
    if (next_ == summarized.size() || row->revision < summarized[next_].first()) return;
    summaries_ = &summarized[next_++];
    if (!ReadSummary()) EndSummaries();
  }

  // Reads the next summary. Returns false after the last one.
  bool ReadSummary() {
    if (!summaries_->Next()) return false;
    const RowSummary& summary = summaries_->summary();
    key_ = EncodeRowKey(summary.row.revision, summary.row.tombstone);
    value_bytes_ = summary.row.tombstone ? KeyValueView{.key = summary.key}.Encode().size()
                                         : summary.row_bytes;
    if (zeros_.size() < value_bytes_) zeros_.resize(value_bytes_);
    return true;
  }

  void EndSummaries() {
    const RowRevision last = summaries_->last();
    if (!summaries_->complete()) {
      status_ =
          absl::DataLossError("damaged record summaries before revision " + RevisionText(last));
    }
    summaries_ = nullptr;
    rows_->Seek(EncodeRowKey({last.main, last.sub + 1}));
    FindSummaries();
  }

  HistoryFiles files_;  // Used only in the first pass.
  const std::unique_ptr<Iterator> rows_;
  size_t next_ = 0;                          // Index of the next file in files_.headed().
  RowSummariesReader* summaries_ = nullptr;  // Supplies the current row, or null if `rows_` does.
  std::string key_;
  size_t value_bytes_ = 0;
  std::string zeros_;
  Status status_;
};

}  // namespace

std::unique_ptr<Iterator> NewTwoPassTx(rocksdb::DB& db, ReadTxOptions options) {
  return std::make_unique<TwoPassTx>(db, std::move(options));
}

}  // namespace kvorum::mvcc
