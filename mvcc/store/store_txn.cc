#include "mvcc/store/store_txn.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

WriteTxn::WriteTxn(Store& store) : store_(&store), base_(store.current_revision()) {}

RowRevision WriteTxn::NextRevision() const {
  return {.main = base_ + 1, .sub = static_cast<int64_t>(changes_.size())};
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
    return KeyMeta{.modified = change->revision,
                   .created = change->created,
                   .version = change->version,
                   .lease = change->lease};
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
  if (base.limit > 0) base.limit += static_cast<int64_t>(changes_.size());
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
    // `previous` reflects the earlier changes of this transaction, so the count can be adjusted.
    if (!range.Contains(change.key)) continue;
    const bool existed = change.previous.has_value();
    result->count += (change.tombstone ? 0 : 1) - (existed ? 1 : 0);
    if (change.tombstone) {
      rows.erase(change.key);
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
    rows.insert_or_assign(change.key, Row{change.revision, std::move(bytes)});
  }
  result->rows.clear();
  if (options.count_only) return;
  for (auto& [key, row] : rows) {
    if (options.limit > 0 && static_cast<int64_t>(result->rows.size()) >= options.limit) break;
    result->rows.push_back(std::move(row));
  }
}

void WriteTxn::Put(std::string_view key, std::string_view value, LeaseId lease) {
  ++counts_.puts;
  counts_.put_bytes += static_cast<int64_t>(key.size() + value.size());
  std::optional<KeyMeta> previous = Lookup(key);
  const RowRevision revision = NextRevision();
  const Revision created = previous ? previous->created : revision.main;
  const int64_t version = previous ? previous->version + 1 : 1;
  const KeyValueView kv{.key = key,
                        .create_revision = created,
                        .mod_revision = revision.main,
                        .version = version,
                        .value = value,
                        .lease = lease};
  SharedBytes row(kv.Encode());
  const uint32_t hash = RowHash(row.view());
  Remember({.revision = revision,
            .key = std::string(key),
            .row = std::move(row),
            .hash = hash,
            .created = created,
            .version = version,
            .lease = lease,
            .previous = std::move(previous)});
}

void WriteTxn::Delete(std::string_view key, const KeyMeta& previous) {
  Remember({.revision = NextRevision(),
            .tombstone = true,
            .key = std::string(key),
            .row = SharedBytes(KeyValueView{.key = key}.Encode()),
            .hash = RowHash(key),
            .previous = previous});
}

StatusOr<int64_t> WriteTxn::DeleteRange(const KeyRange& range, std::vector<Row>* previous) {
  ++counts_.deletes;
  // Read visits all earlier changes of the transaction. A lease revocation deletes its keys one by
  // one, and would take quadratic time.
  if (range.single() && previous == nullptr) {
    const std::optional<KeyMeta> meta = Lookup(range.key);
    if (meta) Delete(range.key, *meta);
    return meta ? 1 : 0;
  }
  if (previous != nullptr) ++counts_.ranges;
  ASSIGN_OR_RETURN(RangeResult found, Read(range, {.keys_only = previous == nullptr}));
  if (changes_.empty()) changes_.reserve(found.rows.size());
  for (Row& row : found.rows) {
    const std::optional<KeyValueView> kv = KeyValueView::Parse(row.bytes.view());
    if (!kv)
      return absl::DataLossError("the record at revision " + RevisionText(row.revision) +
                                 " is not a valid KeyValue");
    const std::optional<KeyMeta> meta = Lookup(kv->key);
    CHECK(meta) << kv->key;
    Delete(kv->key, *meta);
    if (previous == nullptr) row.bytes = SharedBytes();  // The next tombstone reuses its memory.
  }
  const auto deleted = static_cast<int64_t>(found.rows.size());
  if (previous != nullptr) {
    std::move(found.rows.begin(), found.rows.end(), std::back_inserter(*previous));
  }
  return deleted;
}

Revision WriteTxn::End() {
  const Revision end = revision();
  if (changed()) store_->Publish(*this);
  changes_.clear();
  ascending_ = 0;
  latest_.clear();
  counts_.AddToTotals();
  base_ = end;
  return end;
}

}  // namespace kvorum::mvcc
