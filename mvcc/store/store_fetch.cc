// Reads the rows that are not in memory from the backend, and maintains the value cache.
#include <algorithm>
#include <utility>

#include "base/metrics/metrics.h"
#include "mvcc/store/store.h"
#include "mvcc/store/store_scan.h"

namespace kvorum::mvcc {

namespace {

// A read that fetches up to this many rows may evict cached rows. Larger reads only fill free
// capacity.
constexpr size_t kCachedFetches = 64;
// Evicting takes the store's lock exclusively, so only one in this many reads of a thread may do
// it. A frequently read row still enters a full cache soon.
constexpr unsigned kReadsPerEviction = 16;
// Fewer adjacent rows do not repay the seek of an iterator.
constexpr ptrdiff_t kMinRunRows = 16;
// The size of the blocks that one batch of lookups reads. They should stay in the CPU cache.
constexpr size_t kLookupBytes = 128 << 10;
// In the files of 0.4.0 and earlier, each block can end with a row of any size. One batch reads
// about this much at most even then.
constexpr size_t kMaxLookupBytes = 8 << 20;
// Maximum number of rows requested from the disk at once. Their blocks wait in the page cache.
constexpr size_t kFetchesAtOnce = 1024;
constexpr int kStepsBeforeSeek = 8;

metrics::Counter& rows_fetched_total =
    metrics::Default().AddCounter("kvorum_mvcc_rows_fetched_total",
                                  "Total number of records that range requests read from the "
                                  "RocksDB backend because they were not cached in memory.");

bool TakeTurnToEvict() {
  thread_local unsigned reads = 0;
  return reads++ % kReadsPerEviction == 0;
}

// Returns true if at most one block lies between the two revisions. It assumes as few rows there as
// possible, each of `row_bytes`.
bool AreNear(const RowRevision& before, const RowRevision& after, uint32_t row_bytes) {
  const int64_t revisions = after.main - before.main;
  const int64_t between = (revisions == 0 ? after.sub - before.sub : revisions + after.sub) - 1;
  return between <= int64_t{kBlockBytes} / LogicalRowBytes(kRowKeyBytes, row_bytes);
}

// Returns nullopt at the end of the iterator, or if its key is not a row key.
std::optional<RowKey> KeyAt(const Iterator& it) {
  return it.Valid() ? ParseRowKey(it.key()) : std::nullopt;
}

}  // namespace

// Reads the missing rows from the backend, outside the lock, and offers them to the cache. Reading
// in revision order means that each block is read and decompressed once, instead of once per row.
Status Store::FetchMissing(Scan* scan) const {
  std::vector<MissingRow> missing = std::exchange(scan->missing, {});
  if (missing.empty()) return absl::OkStatus();
  rows_fetched_total.Add(missing.size());
  std::vector<Row>& rows = scan->result.rows;
  std::sort(missing.begin(), missing.end());
  for (std::span<const MissingRow> left = missing; !left.empty();) {
    const size_t count = std::min(left.size(), kFetchesAtOnce);
    RETURN_IF_ERROR(FetchSome(left.first(count), &rows));
    left = left.subspan(count);
  }
  FillCache(*scan, std::move(missing));
  return absl::OkStatus();
}

// `missing` is ordered by revision. Long runs of adjacent rows are read through one iterator, which
// is cheap per row but searches every level and newer file at each seek. The other rows use batched
// lookups, and readahead is started for all of them before the first blocking read.
Status Store::FetchSome(std::span<const MissingRow> missing, std::vector<Row>* rows) const {
  std::vector<MissingRow> together;
  std::vector<MissingRow> isolated;
  for (auto run = missing.begin(); run != missing.end();) {
    auto end = run + 1;
    while (end != missing.end() && AreNear(end[-1].revision, end->revision, end->bytes)) ++end;
    std::vector<MissingRow>& kind = end - run >= kMinRunRows ? together : isolated;
    kind.insert(kind.end(), std::exchange(run, end), end);
  }
  if (missing.size() > 1) TryFetch(isolated, rows);
  if (!together.empty()) RETURN_IF_ERROR(FetchRuns(together, rows));
  // Look up the remaining rows. This also covers a scan that ended early without an error.
  for (const MissingRow& wanted : missing) {
    Row& row = (*rows)[wanted.index];
    if (!row.bytes.empty()) continue;
    ASSIGN_OR_RETURN(row.bytes, FetchRow(row.revision));
  }
  return absl::OkStatus();
}

// Fetches the rows that need no disk wait.
void Store::TryFetch(std::span<const MissingRow> missing, std::vector<Row>* rows) const {
  const size_t max_keys = kMaxLookupBytes / largest_loaded_row_bytes_ + 1;
  std::vector<std::string> keys;
  for (; !missing.empty(); missing = missing.subspan(keys.size())) {
    keys.clear();
    for (size_t bytes = 0;
         keys.size() < std::min(missing.size(), max_keys) && bytes < kLookupBytes;) {
      const MissingRow& next = missing[keys.size()];
      bytes += std::max<size_t>(next.bytes, kBlockBytes);
      keys.push_back(EncodeRowKey(next.revision));
    }
    std::vector<std::string> values = backend_->TryGet(Bucket::kKey, keys);
    for (size_t n = 0; n < keys.size(); ++n) {
      (*rows)[missing[n].index].bytes = SharedBytes(std::move(values[n]));
    }
  }
}

Status Store::FetchRuns(std::span<const MissingRow> missing, std::vector<Row>* rows) const {
  const std::unique_ptr<Iterator> it = backend_->NewIterator(
      Bucket::kKey, EncodeRowKey(missing.front().revision),
      EncodeRowKey({.main = missing.back().revision.main + 1}), Reading::kScan);
  RowRevision before = missing.front().revision;
  for (const MissingRow& wanted : missing) {
    const bool step =
        AreNear(std::exchange(before, wanted.revision), wanted.revision, wanted.bytes);
    ASSIGN_OR_RETURN((*rows)[wanted.index].bytes, FetchFrom(*it, wanted.revision, step));
  }
  return absl::OkStatus();
}

// Advances `it` to `revision` and returns that row, or empty bytes if it is not found. The iterator
// must not be past it. `step` means that a few Next calls may be cheaper than a Seek.
StatusOr<SharedBytes> Store::FetchFrom(Iterator& it, const RowRevision& revision, bool step) const {
  std::optional<RowKey> at = KeyAt(it);
  for (int n = 0; step && n < kStepsBeforeSeek && at && at->revision < revision; ++n) {
    it.Next();
    at = KeyAt(it);
  }
  if (at && at->revision < revision) {
    it.Seek(EncodeRowKey(revision));
    at = KeyAt(it);
  }
  if (!at) RETURN_IF_ERROR(it.status());
  if (!at || at->tombstone || at->revision != revision) return SharedBytes();
  return SharedBytes(std::string(it.value()));
}

StatusOr<SharedBytes> Store::FetchRow(const RowRevision& revision) const {
  ASSIGN_OR_RETURN(std::optional<std::string> value,
                   backend_->Get(Bucket::kKey, EncodeRowKey(revision)));
  if (!value) {
    return absl::DataLossError("revision " + RevisionText(revision) +
                               " is in the key index but not in the RocksDB backend");
  }
  return SharedBytes(*std::move(value));
}

void Store::FillCache(const Scan& scan, std::vector<MissingRow> fetched) const {
  const std::vector<Row>& rows = scan.result.rows;
  const bool evict = fetched.size() <= kCachedFetches;
  std::erase_if(fetched, [](const MissingRow& row) { return !row.newest; });
  if (fetched.empty() || (scan.cache_full && !(evict && TakeTurnToEvict()))) return;
  for (size_t begin = 0; begin < fetched.size(); begin += kCachedFetches) {
    ShardedWriterLock lock(&mutex_);
    for (size_t i = begin; i < std::min(begin + kCachedFetches, fetched.size()); ++i) {
      if (!evict && !cache_.HasCapacity()) return;
      const Row& row = rows[fetched[i].index];
      const std::optional<KeyValueView> kv = KeyValueView::Parse(row.bytes.view());
      if (!kv) continue;
      // The cast is safe because the cache is not part of the observable state.
      auto* key = const_cast<KeyIndex*>(index_.Find(kv->key));
      if (key == nullptr || key->empty() || key->modified() != row.revision) continue;
      if (evict) {
        cache_.Put(*key, row.bytes);
      } else {
        cache_.PutIfSpaceIsFree(*key, row.bytes);
      }
    }
  }
}

void Store::ForgetUnread() {
  for (bool more = true; more;) {
    ShardedWriterLock lock(&mutex_);
    more = cache_.ForgetUnread(kSliceKeys);
  }
}

void Store::SetCacheCapacity(int64_t bytes) {
  ShardedReaderLock lock(&mutex_);
  cache_.SetCapacity(bytes);
}

bool Store::DropCachedRows() {
  std::vector<SharedBytes> rows;  // They are freed after the lock is released.
  ShardedWriterLock lock(&mutex_);
  rows = cache_.Drop(kSliceKeys);
  return cache_.entries() > 0;
}

int64_t Store::cache_bytes() const {
  ShardedReaderLock lock(&mutex_);
  return cache_.bytes();
}

StatusOr<std::optional<Row>> Store::ReadRow(const RowRevision& revision) const {
  const ReadEpochs::Guard guard = epochs_.Enter();
  {
    ShardedReaderLock lock(&mutex_);
    if (const PendingRow* pending = pending_.Find(revision)) {
      if (pending->tombstone) return std::optional<Row>();
      return std::optional<Row>(Row{revision, pending->bytes});
    }
    if (dead_->Contains(revision)) return std::optional<Row>();
  }
  ASSIGN_OR_RETURN(std::optional<std::string> value,
                   backend_->Get(Bucket::kKey, EncodeRowKey(revision)));
  if (!value) return std::optional<Row>();
  return std::optional<Row>(Row{revision, SharedBytes(*std::move(value))});
}

}  // namespace kvorum::mvcc
