#include "server/takeover/bolt_backend.h"

#include <optional>
#include <utility>

#include "mvcc/boltfile/reader.h"

namespace kvorum::server {
namespace {

Status UnsupportedOnBoltFile() {
  return absl::UnimplementedError("a bbolt file supports only reads of a single bucket");
}

class BoltIterator final : public mvcc::Iterator {
 public:
  // Is invalid from the start, with `status`.
  explicit BoltIterator(Status status) : status_(std::move(status)) {}
  BoltIterator(const mvcc::boltfile::Reader& reader, mvcc::Bucket bucket, std::string_view last)
      : bucket_(bucket), last_(last) {
    if (bucket == mvcc::Bucket::kLocal) return;  // It is not one of etcd's buckets.
    if (const auto* const info = reader.FindBucket(mvcc::BucketName(bucket))) {
      cursor_.emplace(reader.NewCursor(*info));
    }
  }

  bool Valid() const override {
    return cursor_ && cursor_->Valid() && (last_.empty() || cursor_->key() < last_);
  }
  void Next() override { cursor_->Next(); }
  void Seek(std::string_view key) override {
    if (!cursor_) return;
    cursor_->SeekToFirst();
    while (cursor_->Valid() && cursor_->key() < key) cursor_->Next();
  }
  mvcc::Bucket bucket() const override { return bucket_; }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view value() const override { return cursor_->value(); }
  Status status() const override { return cursor_ ? cursor_->status() : status_; }

 private:
  const mvcc::Bucket bucket_ = mvcc::Bucket::kKey;
  const std::string last_;
  const Status status_;
  std::optional<mvcc::boltfile::Cursor> cursor_;  // Absent if the file lacks the bucket.
};

class BoltBackend final : public mvcc::Backend, private mvcc::Batch {
 public:
  BoltBackend(std::unique_ptr<File> file, mvcc::boltfile::Reader reader)
      : file_(std::move(file)), reader_(std::move(reader)) {}

  StatusOr<std::optional<std::string>> Get(mvcc::Bucket bucket, std::string_view key) override {
    BoltIterator record(reader_, bucket, {});
    record.Seek(key);
    RETURN_IF_ERROR(record.status());
    if (!record.Valid() || record.key() != key) return std::nullopt;
    return std::string(record.value());
  }
  std::unique_ptr<mvcc::Iterator> NewIterator(mvcc::Bucket bucket, std::string_view first,
                                              std::string_view last, mvcc::Reading) override {
    auto records = std::make_unique<BoltIterator>(reader_, bucket, last);
    records->Seek(first);
    return records;
  }
  Status VisitHistory(const mvcc::HistoryVisitor& visit) override {
    BoltIterator record(reader_, mvcc::Bucket::kKey, {});
    for (record.Seek({}); record.Valid(); record.Next()) {
      const auto summary = mvcc::ParseRowSummary(record.key(), record.value());
      if (!summary) return absl::DataLossError("damaged record in bucket key");
      RETURN_IF_ERROR(visit(*summary, record.value()));
    }
    return record.status();
  }

  mvcc::Batch& batch() override { return *this; }
  int64_t TakeSizeDelta() override { return 0; }
  void SetFlushListener(std::function<void()>) override {}
  void SetFlushBarrier(mvcc::FlushBarrier) override {}
  void SetPurgeable(std::shared_ptr<const mvcc::RevisionSet>) override {}

  Status Commit(const mvcc::CommitPosition&, const mvcc::Counters&) override {
    return UnsupportedOnBoltFile();
  }
  std::unique_ptr<mvcc::Iterator> NewFullIterator() override {
    return std::make_unique<BoltIterator>(UnsupportedOnBoltFile());
  }
  std::unique_ptr<mvcc::Iterator> NewTwoPassIterator() override { return NewFullIterator(); }
  StatusOr<Index> FlushedIndex() override { return UnsupportedOnBoltFile(); }
  StatusOr<std::optional<std::string>> GetFlushed(mvcc::Bucket, std::string_view) override {
    return UnsupportedOnBoltFile();
  }
  Status RequestFlush() override { return UnsupportedOnBoltFile(); }
  Status Flush() override { return UnsupportedOnBoltFile(); }
  StatusOr<int64_t> BytesLeft() override { return UnsupportedOnBoltFile(); }
  StatusOr<mvcc::PurgeResult> PurgeOneFile(double) override { return UnsupportedOnBoltFile(); }

 private:
  void Put(mvcc::Bucket, std::string_view, std::string_view) override {}
  void Delete(mvcc::Bucket, std::string_view) override {}
  bool empty() const override { return true; }

  const std::unique_ptr<File> file_;
  const mvcc::boltfile::Reader reader_;
};

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> OpenBoltBackend(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(mvcc::boltfile::Reader reader, mvcc::boltfile::Reader::Open(*file));
  return std::make_unique<BoltBackend>(std::move(file), std::move(reader));
}

}  // namespace kvorum::server
