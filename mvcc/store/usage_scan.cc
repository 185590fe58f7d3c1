#include "mvcc/store/usage_scan.h"

#include <utility>

namespace kvorum::mvcc {
namespace {

// Each limit keeps one hold of the store's lock, for which a write may wait, to tens of
// microseconds.
constexpr size_t kUsageSliceKeys = 128;
constexpr size_t kUsageSliceRows = 4096;
constexpr size_t kUsageSliceNameBytes = 64 << 10;

}  // namespace

UsageScan::UsageScan(const Store& store, std::string_view prefix)
    : store_(store), guard_(store.HoldRemovals()), prefix_(prefix), resume_(prefix) {
  ShardedReaderLock lock(&store_.mutex_);
  revision_ = store_.current_revision();
  compacted_ = store_.compacted_;
  size_in_use_bytes_ = store_.size_in_use_bytes();
}

void UsageScan::Step(Visitor visit) {
  CopySlice();
  std::string_view names = names_;
  for (const CopiedKey& key : slice_) {
    visit(names.substr(0, key.name_bytes), key.footprint);
    names.remove_prefix(key.name_bytes);
  }
  names_.clear();
  slice_.clear();
}

void UsageScan::CopySlice() {
  ShardedReaderLock lock(&store_.mutex_);
  size_t rows_left = kUsageSliceRows;
  TreeIndex::Cursor it = store_.index_.Seek(resume_);
  for (size_t n = 0; it.valid() && it->key().starts_with(prefix_); ++n, it.Next()) {
    if (n == kUsageSliceKeys || names_.size() >= kUsageSliceNameBytes ||
        !AddRows(*it, &rows_left)) {
      resume_ = it->key();
      return;
    }
    if (partial_.revisions == 0) continue;
    names_ += it->key();
    slice_.push_back({it->key().size(), std::exchange(partial_, {})});
  }
  done_ = true;
}

// An earlier compaction may drop entries between two slices, so the position is relative to the
// first entry that it keeps.
bool UsageScan::AddRows(const KeyIndex& key, size_t* rows_left) {
  const size_t end = key.CountUpTo(revision_);
  for (size_t i = key.CountDropped(compacted_) + partial_.revisions; i < end; ++i) {
    if (*rows_left == 0) return false;
    --*rows_left;
    const KeyIndex::Entry& entry = key.entries()[i];
    partial_.AddRow(key.RowBytes(entry), entry.tombstone);
  }
  return true;
}

}  // namespace kvorum::mvcc
