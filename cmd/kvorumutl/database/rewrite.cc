#include "cmd/kvorumutl/database/rewrite.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/files/env_posix.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/boltfile/file_checksum.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/boltfile/writer.h"
#include "mvcc/store/store.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

constexpr size_t kBufferBytes = 1 << 20;

// Buffers small chunks into large sequential writes, and computes the checksum of the data pages.
class FileSink {
 public:
  FileSink(File& file, uint64_t total, WriteProgress on_progress)
      : file_(file), total_(total), on_progress_(std::move(on_progress)) {}

  Status Write(std::string_view bytes) {
    buffer_ += bytes;
    return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
  }
  // Completes the file with its meta pages and its checksum.
  Status Finish(const bolt::FileLayout& layout) {
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(bolt::Writer(layout, std::bind_front(&FileSink::Write, this)).WriteHead());
    RETURN_IF_ERROR(file_.WriteAt(0, buffer_));
    RETURN_IF_ERROR(bolt::StoreFileChecksum(file_, crc_));
    return on_progress_ ? on_progress_(total_, total_) : absl::OkStatus();
  }

 private:
  Status Flush() {
    RETURN_IF_ERROR(file_.WriteAt(written_, buffer_));
    WriteBehind(file_, written_, buffer_.size());
    const size_t meta_bytes = written_ == 0 ? bolt::kFirstDataPage * bolt::kPageBytes : 0;
    crc_ = Crc32c(crc_, std::string_view(buffer_).substr(meta_bytes));
    written_ += buffer_.size();
    buffer_.clear();
    return on_progress_ ? on_progress_(std::min(written_, total_ - 1), total_) : absl::OkStatus();
  }

  File& file_;
  const uint64_t total_;
  const WriteProgress on_progress_;
  uint64_t written_ = 0;
  uint32_t crc_ = 0;
  std::string buffer_;
};

// Merges the existing rows of one bucket with its change, and passes the result to a writer.
class BucketMerger {
 public:
  BucketMerger(const DatabaseChange& change, std::string_view name, bolt::Writer& writer)
      : change_(ChangeOf(change, name)), next_(change_.rows.begin()), writer_(writer) {}

  bool drops_existing() const { return change_.clear; }
  // Rows must arrive in ascending order.
  Status AddExisting(std::string_view key, std::string_view value) {
    while (next_ != change_.rows.end() && next_->first < key) RETURN_IF_ERROR(AddNextChanged());
    const bool replaced = next_ != change_.rows.end() && next_->first == key;
    return replaced ? absl::OkStatus() : writer_.Add(key, value);
  }
  Status Finish() {
    while (next_ != change_.rows.end()) RETURN_IF_ERROR(AddNextChanged());
    return absl::OkStatus();
  }

 private:
  static const BucketChange& ChangeOf(const DatabaseChange& change, std::string_view name) {
    static const BucketChange kNone;
    const auto it = change.find(name);
    return it == change.end() ? kNone : it->second;
  }
  Status AddNextChanged() {
    const auto& [key, value] = *next_++;
    return value ? writer_.Add(key, *value) : absl::OkStatus();
  }

  const BucketChange& change_;
  decltype(BucketChange::rows)::const_iterator next_;
  bolt::Writer& writer_;
};

Status CopyBucket(const bolt::Reader& reader, const std::string& name, const DatabaseChange& change,
                  bolt::Writer& writer) {
  RETURN_IF_ERROR(writer.StartBucket(name));
  BucketMerger merger(change, name, writer);
  const bolt::BucketInfo* const bucket = reader.FindBucket(name);
  if (bucket != nullptr && !merger.drops_existing()) {
    bolt::Cursor row = reader.NewCursor(*bucket);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      RETURN_IF_ERROR(merger.AddExisting(row.key(), row.value()));
    }
    RETURN_IF_ERROR(row.status());
  }
  return merger.Finish();
}

// Advances `rows` past the bucket.
Status CopyBucket(mvcc::Iterator& rows, mvcc::Bucket bucket, const DatabaseChange& change,
                  bolt::Writer& writer) {
  RETURN_IF_ERROR(writer.StartBucket(BucketName(bucket)));
  BucketMerger merger(change, BucketName(bucket), writer);
  for (; rows.Valid() && rows.bucket() == bucket; rows.Next()) {
    if (merger.drops_existing()) continue;
    RETURN_IF_ERROR(bolt::CheckNameFits(bucket, rows.key()));
    RETURN_IF_ERROR(merger.AddExisting(rows.key(), rows.value()));
  }
  return merger.Finish();
}

}  // namespace

Status RewriteDatabase(File& from, const DatabaseChange& change, File& to) {
  ASSIGN_OR_RETURN(const bolt::Reader reader, bolt::Reader::Open(from));
  std::set<std::string> names;
  for (const bolt::BucketInfo& bucket : reader.buckets()) names.insert(bucket.name);
  for (const auto& [name, rows] : change) names.insert(name);
  FileSink sink(to, 0, nullptr);
  bolt::Writer writer(std::bind_front(&FileSink::Write, &sink));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(CopyBucket(reader, name, change, writer), name);
  }
  ASSIGN_OR_RETURN(const bolt::FileLayout layout, writer.Finish());
  return sink.Finish(layout);
}

Status WriteStoreAsDatabase(const mvcc::Store& from, const DatabaseChange& change, File& to,
                            const WriteProgress& on_progress) {
  const std::unique_ptr<mvcc::Iterator> rows = from.NewTwoPassIterator();
  rows->Seek("");  // The second pass has the values.
  FileSink sink(to, from.size_in_use_bytes(), on_progress);
  bolt::Writer writer(std::bind_front(&FileSink::Write, &sink));
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) {
    RETURN_IF_ERROR(CopyBucket(*rows, bucket, change, writer), BucketName(bucket));
  }
  if (rows->Valid()) return absl::DataLossError("a record belongs to no known bucket");
  RETURN_IF_ERROR(rows->status());
  ASSIGN_OR_RETURN(const bolt::FileLayout layout, writer.Finish());
  return sink.Finish(layout);
}

}  // namespace kvorum::utl
