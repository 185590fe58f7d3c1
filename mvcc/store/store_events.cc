// Implements Store::ReadEvents and Store::ReadEventsIn, which replay the history as events.
#include <algorithm>
#include <utility>

#include "mvcc/store/row_reader.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {
namespace {

// A search of the index must cost less than the scan that it replaces. It may therefore examine two
// keys or entries per revision, within these bounds.
constexpr int64_t kMinSearchSteps = 4 << 10;
constexpr int64_t kMaxSearchSteps = 64 << 10;
// Maximum number of revisions whose rows one call looks up. They fill one watch response.
constexpr size_t kMaxLookupRevisions = 1000;
// A point lookup costs about as much as scanning this many small rows.
constexpr int64_t kScannedRowsPerLookup = 8;
// Up to this many rows are always looked up, because even a few revisions can be large.
constexpr int64_t kCheapLookups = 64;
// A filter applies after this many events of a revision. Small revisions are not worth its cost.
constexpr size_t kUnfilteredEvents = 128;
// The later events of a revision count with their memory, which far exceeds a short tombstone.
constexpr int64_t kEventMemoryBytes = 128;
// ReadEventsIn stops before the revision that takes these later events beyond this size.
constexpr int64_t kLargeRevisionBytes = 4 << 20;

bool IsRejected(std::string_view row, const KeyFilter& wanted) {
  if (wanted == nullptr) return false;
  const std::optional<KeyValueView> kv = KeyValueView::Parse(row);
  return kv && !wanted(kv->key);
}

}  // namespace

std::unique_ptr<RowReader> Store::ReadRows(Revision first, Revision last) const {
  std::vector<PendingRow> pending;
  {
    ShardedReaderLock lock(&mutex_);
    for (const PendingRow& row : pending_.From({.main = first})) {
      if (row.revision.main > last) break;
      pending.push_back(row);
    }
  }
  return std::make_unique<RowReader>(
      backend_->NewIterator(Bucket::kKey, EncodeRowKey({.main = first}),
                            EncodeRowKey({.main = last + 1}), Reading::kScan),
      std::move(pending));
}

StatusOr<ReadEventsResult> Store::ReadEvents(Revision first, Revision last, int64_t max_bytes,
                                             std::optional<Revision> as_of,
                                             const KeyFilter& wanted) const {
  const ReadEpochs::Guard guard = epochs_.Enter();
  const Revision compacted = std::min(compacted_revision(), as_of.value_or(compacted_revision()));
  last = std::min(last, current_revision());
  ReadEventsResult result{.next = std::max(first, last + 1)};
  if (first < compacted) {
    result.error = Error::kCompacted;
    return result;
  }
  if (first > last) return result;

  // Every revision above the compacted one has a row, so a gap means that rows are lost. This is
  // checked because a scan can end early or skip rows without an error. Revision 1, that of the
  // empty store, has no row.
  Revision expected = std::max({first, compacted + 1, kFirstRevision + 1});
  int64_t bytes = 0;
  const std::unique_ptr<RowReader> rows = ReadRows(first, last);
  for (; rows->Valid(); rows->Next()) {
    const RowRevision revision = rows->key().revision;
    if (result.batches.empty() || result.batches.back().revision != revision.main) {
      if (bytes >= max_bytes && !result.batches.empty()) {
        result.next = revision.main;
        return result;
      }
      if (revision.main > compacted) {
        if (revision.main != expected) break;
        ++expected;
      }
      result.batches.push_back({.revision = revision.main});
    }
    bytes += static_cast<int64_t>(rows->value().size());
    std::vector<Event>& events = result.batches.back().events;
    if (events.size() >= kUnfilteredEvents) {
      bytes += kEventMemoryBytes;
      if (IsRejected(rows->value(), wanted)) continue;
    }
    events.push_back({.type = rows->key().tombstone ? EventType::kDelete : EventType::kPut,
                      .revision = revision,
                      .row = SharedBytes(std::string(rows->value()))});
  }
  RETURN_IF_ERROR(rows->status());
  if (expected != last + 1) {
    return absl::DataLossError("the history is missing revision " +
                               std::to_string(expected.value()));
  }
  return result;
}

// Returns the events of `ranges` in [first, *last], in order and without their rows, or nullopt if
// a scan is cheaper. Lowers `*last` if one key has many. The caller holds a read epoch.
std::optional<std::vector<Event>> Store::FindEvents(std::span<const KeyRange> ranges,
                                                    Revision first, Revision* last) const {
  std::vector<KeyIndex::Entry> found;
  int64_t steps = std::clamp(2 * (*last - first), kMinSearchSteps, kMaxSearchSteps);
  int64_t slice = 0;  // The steps that remain until the lock is released.
  const auto add = [&](const KeyIndex& key) {
    const size_t begin = key.CountUpTo(first - 1);
    if (begin + kMaxLookupRevisions < key.size()) {
      *last = std::min(*last, Revision(key.entries()[begin + kMaxLookupRevisions].main));
    }
    const auto entries = std::span(key.entries()).first(key.CountUpTo(*last)).subspan(begin);
    found.insert(found.end(), entries.begin(), entries.end());
    slice -= std::ssize(entries);
  };
  for (KeyRange rest : ranges) {
    for (std::string resume;; rest.key = resume) {
      if (steps <= 0) return std::nullopt;
      slice = kSliceKeys;
      ShardedReaderLock lock(&mutex_);
      const KeyIndex* const next = index_.VisitChanged(rest, first - 1, &slice, add);
      steps -= kSliceKeys - slice;
      if (next == nullptr) break;
      resume = next->key();
    }
  }
  std::erase_if(found, [last](const KeyIndex::Entry& entry) { return entry.main > last->value(); });
  const int64_t scan_cost = (*last - first) / kScannedRowsPerLookup;
  if (std::ssize(found) > std::max(kCheapLookups, scan_cost)) return std::nullopt;

  std::ranges::sort(found, {}, &KeyIndex::Entry::revision);
  std::vector<Event> events;
  for (const KeyIndex::Entry& entry : found) {
    if (!events.empty() && events.back().revision == entry.revision()) continue;  // Ranges overlap.
    events.push_back({.type = entry.tombstone ? EventType::kDelete : EventType::kPut,
                      .revision = entry.revision()});
  }
  return events;
}

StatusOr<SharedBytes> Store::RowOf(const Event& event) const {
  {
    ShardedReaderLock lock(&mutex_);
    if (const PendingRow* pending = pending_.Find(event.revision)) {
      return pending->BytesAt(event.revision.sub);
    }
  }
  return FetchRow(event.revision, event.type == EventType::kDelete);
}

StatusOr<ReadEventsResult> Store::ReadEventsIn(std::span<const KeyRange> ranges, Revision first,
                                               Revision last, int64_t max_bytes) const {
  const ReadEpochs::Guard guard = epochs_.Enter();
  const Revision compacted = compacted_revision();
  last = std::min(last, current_revision());
  std::optional<std::vector<Event>> events;
  if (compacted <= first && first <= last) events = FindEvents(ranges, first, &last);
  int64_t left = std::max(max_bytes, kLargeRevisionBytes);
  const KeyFilter wanted = [&](std::string_view key) {
    if (std::ranges::none_of(ranges, [key](const KeyRange& r) { return r.Contains(key); }))
      return false;
    left -= std::ssize(key) + kEventMemoryBytes;
    return left >= 0;
  };
  const auto scan = [&](Revision from, Revision to) {
    StatusOr<ReadEventsResult> read = ReadEvents(from, to, max_bytes, std::nullopt, wanted);
    if (read.ok() && left < 0) {  // The scan has ended with the incomplete revision.
      read->next = read->batches.back().revision;
      read->batches.pop_back();
    }
    return read;
  };
  if (!events) return scan(first, last);

  ReadEventsResult result;
  // If a key changed twice in the compacted revision, the index may have only its last change.
  if (!events->empty() && events->front().revision.main == compacted) {
    ASSIGN_OR_RETURN(result, scan(compacted, compacted));
    if (result.error != Error::kNone || left < 0) return result;
  }
  result.next = last + 1;
  int64_t bytes = 0;
  for (Event& event : *events) {
    const Revision revision = event.revision.main;
    if (revision == compacted) continue;
    if (result.batches.empty() || result.batches.back().revision != revision) {
      if (bytes > max_bytes || result.batches.size() == kMaxLookupRevisions) {
        result.next = revision;
        break;
      }
      result.batches.push_back({.revision = revision});
    }
    ASSIGN_OR_RETURN(event.row, RowOf(event));
    bytes += static_cast<int64_t>(event.row.size());
    result.batches.back().events.push_back(std::move(event));
  }
  return result;
}

}  // namespace kvorum::mvcc
