#include "mvcc/boltfile/export.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/files/env_posix.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "mvcc/boltfile/format.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc::boltfile {

namespace {

constexpr size_t kChunkBytes = 1 << 20;
// The last step of a chunk may overshoot by a whole leaf and its branches.
constexpr size_t kSurplusBytes = 64 << 10;
constexpr uint64_t kSyncBytes = 16 << 20;

StatusOr<uint64_t> Number(std::string_view key, std::string_view value) {
  if (value.size() == 8) return ReadBigEndian64(value);
  return absl::DataLossError("meta record " + std::string(key) + " is not a 64-bit integer");
}

}  // namespace

Status CheckNameFits(Bucket bucket, std::string_view key) {
  constexpr size_t kShownBytes = 32;
  if (key.size() <= kKeyBytesMax) return absl::OkStatus();
  if (bucket != Bucket::kAuthUsers && bucket != Bucket::kAuthRoles) return absl::OkStatus();
  const std::string_view kind = bucket == Bucket::kAuthUsers ? "user" : "role";
  return absl::InvalidArgumentError(StrCat(
      "the name of the ", kind, " that begins with ", GoQuote(key.substr(0, kShownBytes)), " has ",
      key.size(), " bytes, but a snapshot can store at most ", kKeyBytesMax,
      "; find it with `etcdctl ", kind, " list` and delete it with `etcdctl ", kind, " delete`"));
}

DatabaseExport::DatabaseExport(std::unique_ptr<Iterator> rows)
    : rows_(std::move(rows)), writer_(std::make_unique<Writer>()) {}

bool DatabaseExport::AtRow() const {
  return buckets_ > 0 && rows_->Valid() && rows_->bucket() == kEtcdBuckets[buckets_ - 1];
}

StatusOr<bool> DatabaseExport::Step() {
  if (AtRow()) {
    RETURN_IF_ERROR(CheckNameFits(rows_->bucket(), rows_->key()));
    RETURN_IF_ERROR(writer_->Add(rows_->key(), rows_->value()), BucketName(rows_->bucket()));
    rows_->Next();
    return true;
  }
  if (buckets_ < std::size(kEtcdBuckets)) {
    RETURN_IF_ERROR(writer_->StartBucket(BucketName(kEtcdBuckets[buckets_++])));
    return true;
  }
  if (rows_->Valid()) return absl::DataLossError("a record belongs to no known bucket");
  RETURN_IF_ERROR(rows_->status());
  return false;
}

StatusOr<bool> DatabaseExport::Plan(const RowVisitor& visit) {
  CHECK(!layout_);
  int64_t bytes = 0;
  for (int64_t rows = 0; rows < kPlanRows && bytes < kPlanBytes; ++rows) {
    if (AtRow()) {
      bytes += static_cast<int64_t>(rows_->value().size());
      if (rows_->bucket() == Bucket::kMeta) RETURN_IF_ERROR(NotePosition());
      if (rows_->bucket() == Bucket::kKey) NoteRevision(rows_->key());
      if (visit && rows_->bucket() != Bucket::kKey) RETURN_IF_ERROR(visit(*rows_));
    }
    ASSIGN_OR_RETURN(const bool more, Step());
    if (more) continue;
    ASSIGN_OR_RETURN(layout_, writer_->Finish());
    return true;
  }
  return false;
}

Status DatabaseExport::PlanAll() {
  for (bool planned = false; !planned;) {
    ASSIGN_OR_RETURN(planned, Plan());
  }
  return absl::OkStatus();
}

Status DatabaseExport::NotePosition() {
  const std::string_view key = rows_->key();
  const std::string_view value = rows_->value();
  if (key == kConsistentIndexKey) {
    ASSIGN_OR_RETURN(const uint64_t index, Number(key, value));
    position_.index = Index(index);
  } else if (key == kTermKey) {
    ASSIGN_OR_RETURN(const uint64_t term, Number(key, value));
    position_.term = Term(term);
  } else if (key == kConfStateKey) {
    position_.conf_state = std::string(value);
  } else if (key == kScheduledCompactKey || key == kFinishedCompactKey) {
    NoteRevision(value);  // The compaction may have removed the newest rows.
  }
  return absl::OkStatus();
}

void DatabaseExport::NoteRevision(std::string_view row_key) {
  if (const auto row = ParseRowKey(row_key)) revision_ = std::max(revision_, row->revision.main);
}

Status DatabaseExport::BeginWriting() {
  CHECK(layout_);
  writing_ = true;
  buckets_ = 0;
  const auto keep = [this](std::string_view bytes) {
    ready_.append(bytes);
    return absl::OkStatus();
  };
  writer_ = std::make_unique<Writer>(*layout_, keep, txid_);
  rows_->Seek("");
  return rows_->status();
}

StatusOr<std::string> DatabaseExport::Read(size_t size) {
  if (!writing_) RETURN_IF_ERROR(BeginWriting());
  ready_.reserve(std::min(size, kChunkBytes) + kSurplusBytes);
  while (!finished_ && ready_.size() - taken_ < size) {
    ASSIGN_OR_RETURN(const bool more, Step());
    if (more) continue;
    RETURN_IF_ERROR(writer_->Finish().status());
    finished_ = true;
  }
  if (taken_ == 0 && ready_.size() / 2 <= size) {  // Copying the remainder is cheaper.
    size = std::min(size, ready_.size());
    std::string chunk = std::exchange(ready_, ready_.substr(size));
    chunk.resize(size);
    return chunk;
  }
  std::string chunk = ready_.substr(taken_, size);
  taken_ += chunk.size();
  // Trim the buffer only occasionally, because a large row is read in many chunks.
  if (taken_ >= ready_.size() - taken_) {
    ready_ = ready_.substr(taken_);
    taken_ = 0;
  }
  return chunk;
}

StatusOr<bool> DatabaseExport::WriteNext(File& file, const ChunkVisitor& visit) {
  if (in_file_ == bytes()) return true;
  ASSIGN_OR_RETURN(const std::string chunk, Read(kChunkBytes));
  RETURN_IF_ERROR(file.WriteAt(in_file_, chunk));
  WriteBehind(file, in_file_, chunk.size());
  if (visit) visit(chunk);
  in_file_ += chunk.size();
  if (in_file_ - synced_ >= kSyncBytes) {
    RETURN_IF_ERROR(file.SyncData());
    synced_ = in_file_;
  }
  return false;
}

Status DatabaseExport::WriteTo(File& file, const ChunkVisitor& visit) {
  for (bool written = false; !written;) {
    ASSIGN_OR_RETURN(written, WriteNext(file, visit));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc::boltfile
