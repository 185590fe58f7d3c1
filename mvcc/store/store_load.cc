// Implements Store::Open, which rebuilds the index from the backend's rows, and its dry runs.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

namespace {

// Rows arrive in revision order, so nearly every step into a large index would miss the CPU caches.
// Beyond this number of revisions, they are therefore inserted in batches, sorted by key.
constexpr int64_t kUnsortedRows = 1 << 18;
constexpr uint32_t kVerifyPartitions = 16;

// Memory use for EstimateMemory, including the slack of containers and of the allocator.
constexpr int64_t kBytesPerKey = 160;
constexpr int64_t kBytesPerRevision = 32;
constexpr int64_t kBytesPerLease = 256;

StatusOr<std::optional<Revision>> ReadMetaRevision(Backend& backend, std::string_view key) {
  ASSIGN_OR_RETURN(const std::optional<std::string> row, backend.Get(Bucket::kMeta, key));
  if (!row) return std::optional<Revision>();
  const std::optional<RowKey> parsed = ParseRowKey(*row);
  if (!parsed)
    return absl::DataLossError("meta record " + std::string(key) + " is not a valid revision");
  return std::optional<Revision>(parsed->revision.main);
}

StatusOr<uint64_t> ReadMetaNumber(Backend& backend, std::string_view key) {
  ASSIGN_OR_RETURN(const std::optional<std::string> row, backend.Get(Bucket::kMeta, key));
  if (!row) return uint64_t{0};
  if (row->size() != 8) return absl::DataLossError("damaged meta record " + std::string(key));
  return ReadBigEndian64(*row);
}

}  // namespace

// Loads a backend into a store that no other thread can access yet.
//
// The purge proceeds file by file, so any subset of the compacted rows may still exist. Up to the
// compacted revision C, nothing is therefore derived from a row's predecessors. A key's newest row
// up to C represents its whole history, because it carries its own create_revision and version. If
// that row is a tombstone below C, the key does not exist.
struct Store::Loader {
  // A row that waits for its insertion into the index.
  struct LoadedRow {
    std::string key;
    bool tombstone = false;
    IndexPut put;       // A tombstone uses only the revision.
    SharedBytes value;  // Empty unless the row is to be cached.
  };

  Loader(Store& s, Backend& source) : store(s), backend(source) {}

  Status Run();
  Status Verify();
  StatusOr<int64_t> EstimateMemory();
  // Indexes one partition of the keys of `whole`, and returns the number of rows that it drops.
  StatusOr<int64_t> CountDropped(const Loader& whole, uint32_t partition);
  // Visits the rows of bucket `key` that are not in the persisted dead set.
  Status VisitRows(const HistoryVisitor& visit) const;
  Status ReadMeta();
  Status ReadDead();
  Status ReadOtherBuckets();
  Status AddKeyRow(const RowSummary& head, std::string_view value)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  uint32_t HashOrDefer(const RowSummary& row, std::string_view value);
  void InsertBatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  void Insert(LoadedRow& row) ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  void DropOld(KeyIndex& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  Status CheckCounters(int64_t found, int64_t dropped) const;
  void AttachLeases() ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  void DigestLiveKeys() ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);
  void CountLiveBytes() ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_);

  Store& store;
  Backend& backend;
  Revision compacted = kNeverCompacted;
  Revision finished = kNeverCompacted;
  Revision current = kFirstRevision;
  int64_t other_bytes = 0;
  int64_t key_bytes = 0;
  bool leased = false;     // True if any row has a lease.
  bool deferring = false;  // True if the value of the last put was not read.
  RevisionSet known_dead;  // The persisted dead set.
  RevisionSet found_dead;  // Further dead rows found while loading.
  std::vector<LoadedRow> batch;
  size_t batch_bytes = 0;
  std::optional<Counters> counters;
};

StatusOr<std::unique_ptr<Store>> Store::Open(std::unique_ptr<Backend> backend,
                                             const StoreOptions& options) {
  std::unique_ptr<Store> store(new Store(std::move(backend), options));
  RETURN_IF_ERROR(Loader(*store, *store->backend_).Run(), "failed to read the RocksDB backend");
  return store;
}

StatusOr<CommitPosition> Store::Verify(Backend& backend) {
  Store scratch(nullptr, {.value_cache_bytes = 0});
  RETURN_IF_ERROR(Loader(scratch, backend).Verify(), "failed to read the RocksDB backend");
  return scratch.opened_at_;
}

StatusOr<int64_t> Store::EstimateMemory(Backend& backend) {
  Store scratch(nullptr, {.value_cache_bytes = 0});
  return Loader(scratch, backend).EstimateMemory();
}

Status Store::Loader::Run() {
  ShardedWriterLock lock(&store.mutex_);
  RETURN_IF_ERROR(ReadMeta());
  if (finished != kNeverCompacted) {
    LOG_INFO("restored last compact revision", {"meta-bucket-name-key", kFinishedCompactKey},
             {"restored-compact-revision", finished.value()});
  }
  store.compacted_ = compacted;
  store.digester_.Compact(compacted);
  RETURN_IF_ERROR(ReadDead());
  RETURN_IF_ERROR(ReadOtherBuckets());
  const auto add =
      [this](const RowSummary& head, std::string_view value)
          ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_) { return AddKeyRow(head, value); };
  RETURN_IF_ERROR(backend.VisitHistory(add));
  InsertBatch();
  RETURN_IF_ERROR(CheckCounters(store.index_.revisions(), found_dead.size()));
  AttachLeases();
  DigestLiveKeys();
  CountLiveBytes();

  store.unsaved_dead_ = found_dead.ChunkNumbers();
  known_dead.Merge(found_dead);
  store.dead_ = std::make_shared<RevisionSet>(std::move(known_dead));
  store.finished_ = finished;
  store.current_revision_.store(current.value(), std::memory_order_release);
  const int64_t in_use = kEmptyStoreBytes + other_bytes + key_bytes;
  store.size_in_use_.store(in_use, std::memory_order_relaxed);
  const int64_t high_water = counters ? counters->size_bytes : 0;
  store.size_.store(std::max(in_use, high_water), std::memory_order_relaxed);
  if (counters && counters->size_in_use_bytes != in_use && finished == compacted) {
    LOG_WARN("the computed database size differs from the size recorded in the backend",
             {"size", in_use}, {"recorded", counters->size_in_use_bytes});
  }
  if (finished < compacted || !store.unsaved_dead_.empty()) {
    LOG_INFO("resume scheduled compaction", {"scheduled-compact-revision", compacted.value()});
    store.scheduled_.push_back({.revision = compacted, .previous = finished});
  }
  LOG_INFO("kvstore restored", {"current-rev", current.value()});
  return absl::OkStatus();
}

Status Store::Loader::Verify() {
  RETURN_IF_ERROR(ReadMeta());
  RETURN_IF_ERROR(ReadDead());
  RETURN_IF_ERROR(ReadOtherBuckets());
  int64_t rows = 0;
  RowRevision last;
  RETURN_IF_ERROR(VisitRows([&](const RowSummary& row, std::string_view) {
    if (++rows > 1 && row.row.revision <= last) {
      return absl::DataLossError("the record after revision " + RevisionText(last) +
                                 " is out of order");
    }
    last = row.row.revision;
    return absl::OkStatus();
  }));
  // A surplus may consist of compacted rows that the dead set lacks, which only an index can tell.
  int64_t dropped = 0;
  if (counters && rows > counters->key_rows) {
    for (uint32_t partition = 0; partition < kVerifyPartitions; ++partition) {
      Store scratch(nullptr, {.value_cache_bytes = 0});
      ASSIGN_OR_RETURN(const int64_t count,
                       Loader(scratch, backend).CountDropped(*this, partition));
      dropped += count;
    }
  }
  return CheckCounters(rows - dropped, dropped);
}

StatusOr<int64_t> Store::Loader::CountDropped(const Loader& whole, uint32_t partition) {
  ShardedWriterLock lock(&store.mutex_);
  compacted = whole.compacted;
  const auto add = [&](const RowSummary& row,
                       std::string_view) ABSL_EXCLUSIVE_LOCKS_REQUIRED(store.mutex_) {
    if (row.row.revision.main <= compacted && RowHash(row.key) % kVerifyPartitions == partition) {
      LoadedRow loaded{.key = std::string(row.key),
                       .tombstone = row.row.tombstone,
                       .put = {.revision = row.row.revision}};
      Insert(loaded);
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(whole.VisitRows(add));
  return found_dead.size();
}

StatusOr<int64_t> Store::Loader::EstimateMemory() {
  RETURN_IF_ERROR(ReadMeta());
  RETURN_IF_ERROR(ReadDead());
  int64_t bytes = known_dead.memory_bytes();
  RETURN_IF_ERROR(VisitRows([&](const RowSummary& row, std::string_view) {
    bytes += kBytesPerRevision;
    // A key's first row has either created it or survived the compaction. A lease copies the key.
    if (row.version == 1 || row.row.revision.main <= compacted) {
      bytes += (kBytesPerKey + std::ssize(row.key) * 5 / 4) * (row.lease == LeaseId(0) ? 1 : 2);
    }
    return absl::OkStatus();
  }));
  const auto leases = backend.NewIterator(Bucket::kLease, {}, {}, Reading::kScan);
  for (; leases->Valid(); leases->Next()) bytes += kBytesPerLease;
  RETURN_IF_ERROR(leases->status());
  return bytes;
}

Status Store::Loader::VisitRows(const HistoryVisitor& visit) const {
  return backend.VisitHistory([&](const RowSummary& row, std::string_view value) {
    return known_dead.Contains(row.row.revision) ? absl::OkStatus() : visit(row, value);
  });
}

Status Store::Loader::ReadMeta() {
  ASSIGN_OR_RETURN(const std::optional<Revision> done,
                   ReadMetaRevision(backend, kFinishedCompactKey));
  ASSIGN_OR_RETURN(const std::optional<Revision> scheduled,
                   ReadMetaRevision(backend, kScheduledCompactKey));
  finished = done.value_or(kNeverCompacted);
  compacted = std::max(finished, scheduled.value_or(kNeverCompacted));
  current = std::max(current, compacted);

  ASSIGN_OR_RETURN(const uint64_t index, ReadMetaNumber(backend, kConsistentIndexKey));
  ASSIGN_OR_RETURN(const uint64_t term, ReadMetaNumber(backend, kTermKey));
  store.opened_at_ = {.index = Index(index), .term = Term(term)};
  ASSIGN_OR_RETURN(store.opened_at_.conf_state, backend.Get(Bucket::kMeta, kConfStateKey));

  ASSIGN_OR_RETURN(const std::optional<std::string> row, backend.Get(Bucket::kLocal, kCountersKey));
  if (row) {
    counters = Counters::Parse(*row);
    if (!counters) return absl::DataLossError("counters");
    current = std::max(current, counters->current_revision);
  }
  return absl::OkStatus();
}

Status Store::Loader::ReadDead() {
  ASSIGN_OR_RETURN(const std::optional<std::string> generation,
                   backend.Get(Bucket::kLocal, kDeadGenerationKey));
  if (generation && generation->size() == 8) {
    known_dead = RevisionSet(static_cast<int64_t>(ReadBigEndian64(*generation)));
  }
  const std::unique_ptr<Iterator> it = backend.NewIterator(Bucket::kLocal, kDeadKeyPrefix);
  for (; it->Valid() && it->key().starts_with(kDeadKeyPrefix); it->Next()) {
    const std::string_view number = it->key().substr(kDeadKeyPrefix.size());
    if (number.size() != 8 ||
        !known_dead.InsertChunk(static_cast<int64_t>(ReadBigEndian64(number)), it->value())) {
      return absl::DataLossError("the stored set of dead (compacted) revisions is damaged");
    }
  }
  return it->status();
}

Status Store::Loader::ReadOtherBuckets() {
  for (const Bucket bucket : kEtcdBuckets) {
    if (bucket == Bucket::kKey || !CountsForSize(bucket)) continue;
    const std::unique_ptr<Iterator> it = backend.NewIterator(bucket, {}, {}, Reading::kScan);
    for (; it->Valid(); it->Next()) {
      other_bytes += LogicalRowBytes(it->key().size(), it->value().size());
    }
    RETURN_IF_ERROR(it->status());
  }
  return absl::OkStatus();
}

Status Store::Loader::AddKeyRow(const RowSummary& row, std::string_view value) {
  const RowRevision& revision = row.row.revision;
  current = std::max(current, revision.main);
  if (known_dead.Contains(revision)) return absl::OkStatus();

  const uint32_t hash = HashOrDefer(row, value);
  store.digester_.AddHistory(revision, hash);
  leased |= row.lease != LeaseId(0);
  store.largest_loaded_row_bytes_ = std::max(store.largest_loaded_row_bytes_, row.row_bytes);
  // Warm the cache with rows that were read anyway, for the first range reads after a restart.
  const bool cached = !row.row.tombstone && !value.empty() && store.cache_.HasCapacity();
  batch.push_back({.key = std::string(row.key),
                   .tombstone = row.row.tombstone,
                   .put = {.revision = revision,
                           .created = row.created,
                           .version = row.version,
                           .lease = row.lease,
                           .row_bytes = row.row_bytes,
                           .row_hash = hash},
                   .value = cached ? SharedBytes(std::string(value)) : SharedBytes()});
  batch_bytes += sizeof(LoadedRow) + row.key.size() + batch.back().value.size();
  if (store.index_.revisions() < kUnsortedRows || batch_bytes >= store.options_.load_batch_bytes) {
    InsertBatch();
  }
  return absl::OkStatus();
}

void Store::Loader::InsertBatch() {
  if (std::ranges::is_sorted(batch, {}, &LoadedRow::key)) {
    for (LoadedRow& row : batch) Insert(row);
  } else {
    // The position orders the rows of one key by revision.
    std::vector<std::pair<std::string_view, size_t>> order;
    order.reserve(batch.size());
    for (const LoadedRow& row : batch) order.emplace_back(row.key, order.size());
    std::sort(order.begin(), order.end());
    for (const auto& [key, position] : order) Insert(batch[position]);
  }
  batch.clear();
  batch_bytes = 0;
}

void Store::Loader::Insert(LoadedRow& row) {
  const RowRevision& revision = row.put.revision;
  if (revision.main <= compacted) {
    KeyIndex* known = store.index_.Find(row.key);
    if (known != nullptr && !known->empty()) {
      // A tombstone exactly at C is kept, with what follows it in the same transaction.
      const KeyIndex::Entry& last = known->entries().back();
      if (!last.tombstone || last.main != compacted.value()) DropOld(*known);
    }
    if (row.tombstone && revision.main < compacted) {
      found_dead.Insert(revision);
      if (known == nullptr) return;
      store.cache_.Remove(*known);
      store.index_.Erase(row.key);
      return;
    }
  }
  KeyIndex& key = row.tombstone ? store.index_.Tombstone(row.key, revision)
                                : store.index_.Put(row.key, row.put);
  key_bytes += key.RowBytes(key.entries().back());
  store.cache_.Remove(key);
  store.cache_.PutIfSpaceIsFree(key, std::move(row.value));
}

// Returns the row's hash, or leaves the row to HashUnreadRows if its value was not read.
uint32_t Store::Loader::HashOrDefer(const RowSummary& row, std::string_view value) {
  if (row.row_bytes == 0) return RowHash(row.key);
  const bool continues = std::exchange(deferring, value.empty());
  if (!deferring) return RowHash(value);
  const RowRevision& revision = row.row.revision;
  if (!continues) store.unread_.push_back({.first = revision});
  store.unread_.back().end = {.main = revision.main, .sub = revision.sub + 1};
  return kUnreadRow;
}

void Store::Loader::DropOld(KeyIndex& key) {
  store.index_.DropHistory(key, [&](const KeyIndex::Entry& entry) {
    key_bytes -= key.RowBytes(entry);
    found_dead.Insert(entry.revision());
  });
}

// Detects a scan that ended early without an error, which would otherwise look like a smaller
// store.
Status Store::Loader::CheckCounters(int64_t found, int64_t dropped) const {
  if (!counters) return absl::OkStatus();
  const bool compacting = finished < compacted;
  if (compacting ? found <= counters->key_rows : found == counters->key_rows) {
    return absl::OkStatus();
  }
  // An import counts all rows of the file, which may include dead rows that are not in the dead
  // set.
  if (found + dropped == counters->key_rows) return absl::OkStatus();
  return absl::DataLossError("found " + std::to_string(found) + " revisions, expected " +
                             std::to_string(counters->key_rows));
}

void Store::Loader::AttachLeases() {
  if (store.options_.leases == nullptr || !leased) return;
  for (TreeIndex::Cursor it = store.index_.Seek(""); it.valid(); it.Next()) {
    const std::optional<KeyMeta> meta = it->Latest();
    if (meta && meta->lease != LeaseId(0)) store.options_.leases->Attach(meta->lease, it->key());
  }
}

void Store::Loader::DigestLiveKeys() {
  for (TreeIndex::Cursor it = store.index_.Seek(""); it.valid(); it.Next()) {
    store.digester_.AddLive(*it);
  }
}

void Store::Loader::CountLiveBytes() {
  if (store.live_bytes_.empty()) return;
  for (TreeIndex::Cursor it = store.index_.Seek(""); it.valid(); it.Next()) {
    if (it->live()) store.live_bytes_.Add(it->key(), it->RowBytes(it->entries().back()));
  }
}

}  // namespace kvorum::mvcc
