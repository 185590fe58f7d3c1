#include "mvcc/boltfile/update.h"

#include <iterator>
#include <limits>
#include <utility>

#include "base/files/env_posix.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc::boltfile {
namespace {

constexpr size_t kStepBytes = 1 << 20;

Status Unbalanced() { return absl::DataLossError("the leaves of a bucket differ in depth"); }

}  // namespace

DatabaseUpdate::DatabaseUpdate(File& file, Reader reader, std::unique_ptr<Iterator> rows,
                               Revision revision, uint64_t bytes_max)
    : file_(file),
      reader_(std::move(reader)),
      rows_(std::move(rows)),
      bytes_max_(bytes_max),
      revision_(revision),
      output_(
          [this](std::string_view bytes) {
            chunk_.append(bytes);
            return absl::OkStatus();
          },
          std::numeric_limits<uint64_t>::max(), meta_.pages) {}

StatusOr<bool> DatabaseUpdate::Step() {
  bool done = false;
  for (work_bytes_ = 0; !done && work_bytes_ < kStepBytes;) {
    ASSIGN_OR_RETURN(done, Advance());
  }
  RETURN_IF_ERROR(Flush());
  return done;
}

StatusOr<bool> DatabaseUpdate::Advance() {
  if (copying_ && InLeaf()) {
    RETURN_IF_ERROR(tree_->Add(0, rows_->key(), value()));
    RETURN_IF_ERROR(NextRow());
  } else if (tree_) {
    copying_ = false;
    RETURN_IF_ERROR(compared_ < old_.size() ? CompareLeaf() : FinishBucket());
  } else if (buckets_ < std::size(kEtcdBuckets)) {
    RETURN_IF_ERROR(BeginBucket());
  } else {
    // A scan in RocksDB can end early without an error. Every store has local rows.
    RETURN_IF_ERROR(rows_->status());
    if (!rows_->Valid() || rows_->bucket() != Bucket::kLocal) {
      return absl::DataLossError("the scan of the backend ended early");
    }
    ASSIGN_OR_RETURN(meta_.root, root_.Finish());
    meta_.pages = output_.next();
    meta_.freelist = kNoFreelist;
    return true;
  }
  return false;
}

Status DatabaseUpdate::BeginBucket() {
  bucket_ = kEtcdBuckets[buckets_++];
  const BucketInfo* const info = reader_.FindBucket(BucketName(bucket_));
  if (info == nullptr) return absl::DataLossError("a bucket is missing");
  old_root_ = info->root.page;
  tree_.emplace(output_);
  old_.clear();
  compared_ = passed_ = 0;
  copying_ = old_root_ == 0;  // An inline bucket is always written again.
  const bool is_key = bucket_ == Bucket::kKey;
  if (bucket_ == Bucket::kMeta || (is_key && copying_)) {
    Cursor row = reader_.NewCursor(*info);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      if (is_key) RETURN_IF_ERROR(tree_->Add(0, row.key(), row.value()));
      if (row.key() == kFinishedCompactKey) finished_ = row.value();
    }
    RETURN_IF_ERROR(row.status());
  }
  if (is_key) rows_->Seek(EncodeRowKey({.main = revision_ + 1}));
  if (old_root_ == 0) return absl::OkStatus();

  // The path to the first leaf gives the height and the first key.
  TreeWriter::Subtree whole{.page = old_root_};
  for (PageId page = old_root_;; ++whole.height) {
    ASSIGN_OR_RETURN(Node node, ReadNode(page));
    if (node.leaf()) {
      ASSIGN_OR_RETURN(const LeafRow first, node.Row(0));
      whole.first_key = first.key;
      break;
    }
    if (whole.height == TreeCursor::kDepthMax) return Unbalanced();
    ASSIGN_OR_RETURN(const Branch first, node.BranchAt(0));
    page = first.child;
  }
  RETURN_IF_ERROR(ListSubtrees(whole));
  if (!is_key) return absl::OkStatus();
  compared_ = old_.size();
  copying_ = InLeaf();
  return copying_ ? KeepSubtrees(old_.size()) : absl::OkStatus();
}

Status DatabaseUpdate::ListSubtrees(const TreeWriter::Subtree& tree) {
  if (tree.height == 0) {
    old_.push_back(tree);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(Node node, ReadNode(tree.page));
  if (node.leaf()) return Unbalanced();
  for (size_t i = 0; i < node.count(); ++i) {
    ASSIGN_OR_RETURN(const Branch branch, node.BranchAt(i));
    TreeWriter::Subtree child{
        .height = tree.height - 1, .first_key = std::string(branch.key), .page = branch.child};
    if (bucket_ == Bucket::kKey && i + 1 < node.count()) {
      old_.push_back(std::move(child));
    } else {
      RETURN_IF_ERROR(ListSubtrees(child));
    }
  }
  return absl::OkStatus();
}

Status DatabaseUpdate::CompareLeaf() {
  const size_t at = compared_++;
  ASSIGN_OR_RETURN(Node leaf, ReadNode(old_[at].page));
  if (!leaf.leaf()) return Unbalanced();
  const size_t work_before = work_bytes_;
  size_t same = 0;
  for (; same < leaf.count() && InLeaf(); ++same) {
    ASSIGN_OR_RETURN(const LeafRow row, leaf.Row(same));
    if (row.key != rows_->key() || row.value != value()) break;
    RETURN_IF_ERROR(NextRow());
  }
  // A small leaf joins a rewritten one before it. Otherwise each insertion into a full leaf would
  // leave another leaf with a single row.
  const bool joins = passed_ == at && tree_->OpenLeafFits(work_bytes_ - work_before);
  work_bytes_ += kElementBytes * leaf.count();
  if (same == leaf.count() && !InLeaf() && !joins) return absl::OkStatus();
  RETURN_IF_ERROR(KeepSubtrees(at));
  ++passed_;
  // The iterator cannot go back, but the leaf has the rows that it has passed.
  for (size_t i = 0; i < same; ++i) {
    ASSIGN_OR_RETURN(const LeafRow row, leaf.Row(i));
    RETURN_IF_ERROR(tree_->Add(0, row.key, row.value));
  }
  copying_ = true;
  return absl::OkStatus();
}

Status DatabaseUpdate::KeepSubtrees(size_t count) {
  for (; passed_ < count; ++passed_) RETURN_IF_ERROR(tree_->AddSubtree(old_[passed_]));
  return absl::OkStatus();
}

Status DatabaseUpdate::FinishBucket() {
  std::string bucket;
  if (old_root_ != 0 && passed_ == 0) {
    Append(&bucket, BucketHeader{.root = old_root_});
  } else {
    RETURN_IF_ERROR(KeepSubtrees(old_.size()));
    ASSIGN_OR_RETURN(bucket, tree_->FinishBucket());
  }
  tree_.reset();
  return root_.Add(kBucketElement, BucketName(bucket_), bucket);
}

StatusOr<Node> DatabaseUpdate::ReadNode(PageId page) const {
  ASSIGN_OR_RETURN(Node node, Node::ReadPage(file_, reader_.meta(), page, kValueBytesMax));
  if (node.count() == 0) return absl::DataLossError("page " + std::to_string(page) + " is empty");
  return node;
}

bool DatabaseUpdate::InLeaf() const {
  return rows_->Valid() && rows_->bucket() == bucket_ &&
         (compared_ == old_.size() || rows_->key() < old_[compared_].first_key);
}

std::string_view DatabaseUpdate::value() const {
  const bool kept = bucket_ == Bucket::kMeta && rows_->key() == kFinishedCompactKey;
  return kept && finished_ ? std::string_view(*finished_) : rows_->value();
}

Status DatabaseUpdate::NextRow() {
  work_bytes_ += kElementBytes + rows_->key().size() + rows_->value().size();
  if (bucket_ == Bucket::kKey) {
    const std::optional<RowKey> row = ParseRowKey(rows_->key());
    if (!row || row->revision.main > revision_ + 1) {
      return absl::DataLossError("the backend lacks a revision that the bbolt file needs");
    }
    revision_ = row->revision.main;
  } else if (bucket_ == Bucket::kMeta && rows_->key() == kConsistentIndexKey) {
    if (value().size() != sizeof(uint64_t)) return absl::DataLossError("damaged consistent index");
    index_ = Index(ReadBigEndian64(value()));
  }
  rows_->Next();
  if (bucket_ == Bucket::kMeta && !finished_ && InLeaf() && rows_->key() == kFinishedCompactKey) {
    rows_->Next();
  }
  return absl::OkStatus();
}

Status DatabaseUpdate::Flush() {
  if (chunk_.empty()) return absl::OkStatus();
  if (end_ + chunk_.size() > bytes_max_) return absl::OutOfRangeError("its reserve is used up");
  RETURN_IF_ERROR(file_.WriteAt(end_, chunk_));
  WriteBehind(file_, end_, chunk_.size());
  end_ += chunk_.size();
  chunk_.clear();
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc::boltfile
