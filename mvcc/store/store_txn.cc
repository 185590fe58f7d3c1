#include "mvcc/store/store_txn.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

WriteTxn::WriteTxn(Store& store) : store_(&store), base_(store.current_revision()) {}

RowRevision WriteTxn::RevisionOf(const Change& change) const {
  return {.main = base_ + 1, .sub = &change - changes_.data()};
}

KeyMeta WriteTxn::MetaOf(const Change& put) const {
  const std::optional<KeyValueView> kv = KeyValueView::Parse(put.row.view());
  CHECK(kv);
  return {.modified = RevisionOf(put),
          .created = kv->create_revision,
          .version = kv->version,
          .lease = kv->lease};
}

const WriteTxn::Change* WriteTxn::FindChange(std::string_view key) const {
  if (const auto it = latest_.find(key); it != latest_.end()) return &changes_[it->second];
  const std::span<const Change> sorted(changes_.data(), ascending_);
  if (sorted.empty() || sorted.back().key < key) return nullptr;
  const Change& found = *std::ranges::lower_bound(sorted, key, std::less<>(), &Change::key);
  return found.key == key ? &found : nullptr;
}

void WriteTxn::Remember(Change change) {
  if (latest_.empty() && (changes_.empty() || changes_.back().key < change.key)) {
    ++ascending_;
  } else {
    latest_.insert_or_assign(change.key, changes_.size());
  }
  changes_.push_back(std::move(change));
}

std::optional<KeyMeta> WriteTxn::Find(std::string_view key) {
  ++counts_.ranges;
  return Lookup(key);
}

std::optional<KeyMeta> WriteTxn::Lookup(std::string_view key) const {
  if (const Change* change = FindChange(key)) {
    if (change->tombstone) return std::nullopt;
    return MetaOf(*change);
  }
  ShardedReaderLock lock(&store_->mutex_);
  const KeyIndex* found = store_->index_.Find(key);
  return found == nullptr ? std::nullopt : found->Latest();
}

StatusOr<std::optional<Row>> WriteTxn::Get(std::string_view key) {
  ASSIGN_OR_RETURN(RangeResult result, Range({.key = key}, {}));
  if (result.rows.empty()) return std::optional<Row>();
  return std::optional<Row>(std::move(result.rows.front()));
}

StatusOr<RangeResult> WriteTxn::Range(const KeyRange& range, const RangeOptions& options) {
  ++counts_.ranges;
  return Read(range, options);
}

StatusOr<RangeResult> WriteTxn::Read(const KeyRange& range, const RangeOptions& options) const {
  const bool own = changed() && (options.revision.value() <= 0 || options.revision == revision());
  if (!own) {
    ASSIGN_OR_RETURN(RangeResult result, store_->Range(range, options));
    result.current = revision();
    return result;
  }
  // Read the base revision with one extra row per own change, then apply the changes on top.
  RangeOptions base = options;
  base.revision = base_;
  if (base.limit > 0) {
    base.limit += std::min<int64_t>(std::ssize(changes_), INT64_MAX - base.limit);
  }
  ASSIGN_OR_RETURN(RangeResult result, store_->Range(range, base));
  MergeOwnChanges(range, options, &result);
  result.current = revision();
  return result;
}

void WriteTxn::MergeOwnChanges(const KeyRange& range, const RangeOptions& options,
                               RangeResult* result) const {
  std::map<std::string, Row, std::less<>> rows;
  for (Row& row : result->rows) {
    const std::optional<KeyValueView> kv = KeyValueView::Parse(row.bytes.view());
    CHECK(kv) << "the record at revision " << row.revision;
    rows.insert_or_assign(std::string(kv->key), std::move(row));
  }
  for (const Change& change : changes_) {
    // `existed` reflects the earlier changes of this transaction, so the count can be adjusted.
    if (!range.Contains(change.key)) continue;
    result->count += (change.tombstone ? 0 : 1) - (change.existed ? 1 : 0);
    if (change.tombstone) {
      rows.erase(std::string(change.key));
      continue;
    }
    SharedBytes bytes = change.row;
    if (options.keys_only) {
      std::optional<KeyValueView> kv = KeyValueView::Parse(bytes.view());
      CHECK(kv);
      kv->value = {};
      kv->lease = LeaseId(0);
      bytes = SharedBytes(kv->Encode());
    }
    rows.insert_or_assign(std::string(change.key), Row{RevisionOf(change), std::move(bytes)});
  }
  result->rows.clear();
  if (options.count_only) return;
  for (auto& [key, row] : rows) {
    if (options.limit > 0 && std::ssize(result->rows) >= options.limit && !options.ranks()) break;
    result->rows.push_back(std::move(row));
  }
}

void WriteTxn::Put(std::string_view key, std::string_view value, LeaseId lease) {
  ++counts_.puts;
  counts_.put_bytes += static_cast<int64_t>(key.size() + value.size());
  const std::optional<KeyMeta> previous = Lookup(key);
  const KeyValueView kv{.key = key,
                        .create_revision = previous ? previous->created : base_ + 1,
                        .mod_revision = base_ + 1,
                        .version = previous ? previous->version + 1 : 1,
                        .value = value,
                        .lease = lease};
  SharedBytes row(kv.Encode());
  const std::string_view bytes = row.view();
  const std::optional<KeyValueView> stored = KeyValueView::Parse(bytes);
  CHECK(stored);
  Remember({.key = stored->key,
            .row = std::move(row),
            .previous_lease = previous ? previous->lease : LeaseId(0),
            .hash = RowHash(bytes),
            .existed = previous.has_value()});
}

std::vector<WriteTxn::Change> WriteTxn::TombstonesFor(const KeyRange& range) const {
  std::vector<Change> found;
  const auto add = [&found](std::string_view key, LeaseId lease) {
    found.push_back({.key = key, .previous_lease = lease, .tombstone = true, .existed = true});
  };
  const auto add_unchanged = [&](const KeyIndex& key) {
    const std::optional<KeyMeta> meta = key.Latest();
    if (meta && FindChange(key.key()) == nullptr) add(key.key(), meta->lease);
  };
  // A lease revocation deletes its keys one by one, so this case must not visit all changes.
  if (range.single()) {
    if (const Change* const change = FindChange(range.key)) {
      if (!change->tombstone) add(change->key, MetaOf(*change).lease);
      return found;
    }
    ShardedReaderLock lock(&store_->mutex_);
    if (const KeyIndex* const key = store_->index_.Find(range.key)) add_unchanged(*key);
    return found;
  }
  std::string resume(range.key);
  for (bool more = true; more;) {
    ShardedReaderLock lock(&store_->mutex_);
    if (found.capacity() == 0) found.reserve(store_->index_.CountLive(range));
    TreeIndex::Cursor it = store_->index_.Seek(resume);
    const auto in_range = [&] { return it.valid() && range.Contains(it->key()); };
    for (int64_t n = 0; n < Store::kSliceKeys && in_range(); ++n, it.Next()) add_unchanged(*it);
    more = in_range();
    if (more) resume = it->key();
  }
  const size_t unchanged = found.size();
  for (const Change& change : changes_) {
    if (change.tombstone || !range.Contains(change.key)) continue;
    if (FindChange(change.key) == &change) add(change.key, MetaOf(change).lease);
  }
  if (found.size() > unchanged) std::ranges::sort(found, {}, &Change::key);
  return found;
}

StatusOr<int64_t> WriteTxn::DeleteRange(const KeyRange& range, std::vector<Row>* previous) {
  ++counts_.deletes;
  if (previous != nullptr) {
    ASSIGN_OR_RETURN(RangeResult found, Range(range, {}));
    std::move(found.rows.begin(), found.rows.end(), std::back_inserter(*previous));
  }
  std::vector<Change> tombstones = TombstonesFor(range);
  if (changes_.empty()) changes_.reserve(tombstones.size());
  for (Change& tombstone : tombstones) {
    tombstone.hash = RowHash(tombstone.key);
    Remember(std::move(tombstone));
  }
  return std::ssize(tombstones);
}

Revision WriteTxn::End() {
  const Revision end = revision();
  ascending_ = 0;
  latest_.clear();
  if (changed()) store_->Publish(*this);
  changes_.clear();
  counts_.AddToTotals();
  base_ = end;
  return end;
}

}  // namespace kvorum::mvcc
