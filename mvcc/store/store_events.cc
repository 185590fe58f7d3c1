// Implements the methods of Store that replay the history as events.
#include <algorithm>
#include <utility>

#include "mvcc/store/row_reader.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {
namespace {

// A search of the index must cost less than the scan that it replaces. It may therefore examine two
// keys or entries per revision, within these bounds, and some more for each range.
constexpr int64_t kMinSearchSteps = 4 << 10;
constexpr int64_t kMaxSearchSteps = 64 << 10;
constexpr int64_t kSearchStepsPerRange = 16;
// One call looks up the rows of this many revisions, which fill one watch response, and of a few
// more for each further range.
constexpr size_t kMaxLookupRevisions = 1000;
constexpr size_t kLookupRevisionsPerRange = 4;
// A point lookup costs about as much as scanning this many small rows.
constexpr int64_t kScannedRowsPerLookup = 8;
// Up to this many rows are always looked up, because even a few revisions can be large.
constexpr int64_t kCheapLookups = 64;
// A filter applies after this many events of a revision. Small revisions are not worth its cost.
constexpr size_t kUnfilteredEvents = 128;
// The later events of a revision count with their memory, which far exceeds a short tombstone.
constexpr int64_t kEventMemoryBytes = 128;
// ReadEventsIn stops before a revision whose deletions need more memory than this. Only deletions
// make a revision much larger than a request.
constexpr int64_t kLargeRevisionBytes = 512 << 10;

// Returns the union of `ranges`, as disjoint ranges in key order.
std::vector<KeyRange> UnionOf(std::span<const KeyRange> ranges) {
  std::vector<KeyRange> sorted(ranges.begin(), ranges.end());
  std::ranges::sort(sorted, {}, &KeyRange::key);
  std::vector<KeyRange> disjoint;
  for (const KeyRange& range : sorted) {
    if (!range.Contains(range.key)) continue;
    if (disjoint.empty() || !disjoint.back().Contains(range.key)) {
      disjoint.push_back(range);
    } else if (KeyRange& last = disjoint.back();
               range.unbounded() || (!last.unbounded() && range.end > last.end)) {
      last.end = range.end;
    }
  }
  return disjoint;
}

bool AnyContains(std::span<const KeyRange> disjoint, std::string_view key) {
  const auto after = std::ranges::upper_bound(disjoint, key, {}, &KeyRange::key);
  return after != disjoint.begin() && std::prev(after)->Contains(key);
}

bool IsRejected(std::string_view row, const KeyFilter& wanted) {
  if (wanted == nullptr) return false;
  const std::optional<KeyValueView> kv = KeyValueView::Parse(row);
  return kv && !wanted(kv->key);
}

// Removes the last batch, which is incomplete, so that the next read begins with its revision.
ReadEventsResult WithoutLastBatch(ReadEventsResult result) {
  result.next = result.batches.back().revision;
  result.batches.pop_back();
  return result;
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
  return ScanEvents(first, last, max_bytes, as_of, wanted, INT64_MAX);
}

// Like ReadEvents, but stops before a revision whose deletions exceed `max_deleted_bytes`.
StatusOr<ReadEventsResult> Store::ScanEvents(Revision first, Revision last, int64_t max_bytes,
                                             std::optional<Revision> as_of, const KeyFilter& wanted,
                                             int64_t max_deleted_bytes) const {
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
  int64_t deleted_bytes = 0;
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
      deleted_bytes = 0;
    }
    if (rows->key().tombstone) deleted_bytes += std::ssize(rows->value()) + kEventMemoryBytes;
    if (deleted_bytes > max_deleted_bytes) return WithoutLastBatch(std::move(result));
    bytes += static_cast<int64_t>(rows->value().size());
    std::vector<Event>& events = result.batches.back().events;
    if (events.size() >= kUnfilteredEvents) {
      bytes += kEventMemoryBytes;
      if (rows->key().tombstone && IsRejected(rows->value(), wanted)) continue;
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

// Calls `visit` for the changes of `disjoint` in [first, *last], in key order and without the lock.
// Lowers `*last` if one key has many. Returns false once it has examined `*steps` keys and entries.
// The caller holds a read epoch, which keeps the keys valid.
bool Store::VisitChanges(std::span<const KeyRange> disjoint, Revision first, Revision* last,
                         int64_t* steps, absl::FunctionRef<void(const KeyChange&)> visit) const {
  std::vector<KeyChange> found;
  int64_t slice = 0;  // The steps that remain until the lock is released.
  const auto add = [&](const KeyIndex& key) {
    const size_t begin = key.CountUpTo(first - 1);
    if (begin + kMaxLookupRevisions < key.size()) {
      *last = std::min(*last, Revision(key.entries()[begin + kMaxLookupRevisions].main));
    }
    const auto entries = std::span(key.entries()).first(key.CountUpTo(*last)).subspan(begin);
    for (const KeyIndex::Entry& entry : entries) found.push_back({key.key(), entry});
    slice -= std::ssize(entries);
  };
  for (KeyRange rest : disjoint) {
    std::string resume;
    for (bool more = true; more; rest.key = resume) {
      if (*steps <= 0) return false;
      slice = kSliceKeys;
      {
        ShardedReaderLock lock(&mutex_);
        const KeyIndex* const next = index_.VisitChanged(rest, first - 1, &slice, add);
        more = next != nullptr;
        if (more) resume = next->key();
      }
      *steps -= kSliceKeys - slice;
      for (const KeyChange& change : found) visit(change);
      found.clear();
    }
  }
  return true;
}

// Returns the changes of `disjoint` in [first, *last] in order, or nullopt if a scan is cheaper.
// Lowers `*last` if one key has many. The caller holds a read epoch.
std::optional<std::vector<Store::KeyChange>> Store::FindChanges(std::span<const KeyRange> disjoint,
                                                                Revision first,
                                                                Revision* last) const {
  std::vector<KeyChange> found;
  int64_t steps = std::clamp(2 * (*last - first), kMinSearchSteps, kMaxSearchSteps) +
                  kSearchStepsPerRange * std::ssize(disjoint);
  int64_t allowed = 0;  // It grows with each range, so a search that must fail does so early.
  const auto add = [&](const KeyChange& change) {
    found.push_back(change);
    // Revisions with many rows make a scan cost more than their number suggests.
    const bool many_rows = change.entry.tombstone || change.entry.sub >= kScannedRowsPerLookup;
    if (many_rows && std::ssize(found) < allowed) steps += 2;
  };
  for (const KeyRange& range : disjoint) {
    allowed += kMaxSearchSteps / std::ssize(disjoint);
    if (!VisitChanges({&range, 1}, first, last, &steps, add)) return std::nullopt;
  }
  std::erase_if(found, [last](const KeyChange& c) { return c.entry.main > last->value(); });

  // Only a put needs a lookup. Its position in its revision suggests how many rows revisions have.
  int64_t lookups = 0;
  int64_t positions = 0;
  for (const KeyChange& change : found) {
    if (change.entry.tombstone) continue;
    ++lookups;
    positions += change.entry.sub;
  }
  if (lookups > kCheapLookups &&
      lookups * kScannedRowsPerLookup > (*last - first) * (1 + 2 * positions / lookups)) {
    return std::nullopt;
  }
  std::ranges::sort(found, {}, [](const KeyChange& change) { return change.entry.revision(); });
  return found;
}

StatusOr<Event> Store::EventOf(const KeyChange& change) const {
  Event event{.revision = change.entry.revision()};
  if (change.entry.tombstone) {
    event.type = EventType::kDelete;
    event.row = SharedBytes(EncodeTombstone(change.key));
    return event;
  }
  {
    ShardedReaderLock lock(&mutex_);
    if (const PendingRow* pending = pending_.Find(event.revision)) {
      event.row = pending->BytesAt(event.revision.sub);
      return event;
    }
  }
  ASSIGN_OR_RETURN(event.row, FetchRow(event.revision));
  return event;
}

StatusOr<ReadEventsResult> Store::ReadEventsIn(std::span<const KeyRange> ranges, Revision first,
                                               Revision last, int64_t max_bytes) const {
  const ReadEpochs::Guard guard = epochs_.Enter();
  const Revision compacted = compacted_revision();
  last = std::min(last, current_revision());
  const std::vector<KeyRange> disjoint = UnionOf(ranges);
  std::optional<std::vector<KeyChange>> changes;
  if (compacted <= first && first <= last) changes = FindChanges(disjoint, first, &last);
  const KeyFilter wanted = [&disjoint](std::string_view key) { return AnyContains(disjoint, key); };
  const auto scan = [&](Revision from, Revision to) {
    return ScanEvents(from, to, max_bytes, std::nullopt, wanted, kLargeRevisionBytes);
  };
  if (!changes) return scan(first, last);

  ReadEventsResult result;
  // If a key changed twice in the compacted revision, the index may have only its last change. The
  // earlier one is a dead row, which a scan finds until it is purged. A large revision omits it.
  if (!changes->empty() && changes->front().entry.main == compacted.value()) {
    ASSIGN_OR_RETURN(result, scan(compacted, compacted));
    if (result.error != Error::kNone) return result;
  }
  const Revision scanned = result.batches.empty() ? Revision(0) : compacted;
  const size_t max_batches = kMaxLookupRevisions + kLookupRevisionsPerRange * (disjoint.size() - 1);
  result.next = last + 1;
  int64_t bytes = 0;
  int64_t deleted_bytes = 0;
  for (const KeyChange& change : *changes) {
    const Revision revision(change.entry.main);
    if (revision == scanned) continue;
    if (result.batches.empty() || result.batches.back().revision != revision) {
      if (bytes > max_bytes || result.batches.size() == max_batches) {
        result.next = revision;
        break;
      }
      result.batches.push_back({.revision = revision});
      deleted_bytes = 0;
    }
    if (change.entry.tombstone) deleted_bytes += std::ssize(change.key) + kEventMemoryBytes;
    if (deleted_bytes > kLargeRevisionBytes) return WithoutLastBatch(std::move(result));
    ASSIGN_OR_RETURN(Event event, EventOf(change));
    bytes += static_cast<int64_t>(event.row.size());
    result.batches.back().events.push_back(std::move(event));
  }
  return result;
}

// Returns true if `from.main` has a row at `from` or later. The caller holds a read epoch.
bool Store::HasRowFrom(const RowRevision& from) const {
  {
    ShardedReaderLock lock(&mutex_);
    if (pending_.Find(from) != nullptr) return true;
  }
  return backend_
      ->NewIterator(Bucket::kKey, EncodeRowKey(from), EncodeRowKey({.main = from.main + 1}))
      ->Valid();
}

StatusOr<ReadEventsResult> Store::ReadRevisionIn(std::span<const KeyRange> ranges,
                                                 Revision revision, const KeyFilter& wanted) const {
  const ReadEpochs::Guard guard = epochs_.Enter();
  const std::vector<KeyRange> disjoint = UnionOf(ranges);
  // The search also examines the keys that have changed later, so it can cost more than a scan. A
  // first search only finds that out, because `wanted` must see each event once.
  int64_t steps = kMinSearchSteps;
  while (HasRowFrom({.main = revision, .sub = steps / 4})) steps *= 4;
  Revision last = revision;
  if (revision < compacted_revision() || revision > current_revision() ||
      !VisitChanges(disjoint, revision, &last, &steps, [](const KeyChange&) {})) {
    return ReadEvents(revision, revision, 1, std::nullopt, wanted);
  }

  ReadEventsResult result{.next = revision + 1};
  std::vector<Event>& events = result.batches.emplace_back(revision).events;
  Status status;
  steps = INT64_MAX;
  VisitChanges(disjoint, revision, &last, &steps, [&](const KeyChange& change) {
    if (!status.ok() || (change.entry.tombstone && !wanted(change.key))) return;
    StatusOr<Event> event = EventOf(change);
    status = event.status();
    if (event.ok()) events.push_back(*std::move(event));
  });
  RETURN_IF_ERROR(status);
  std::ranges::sort(events, {}, &Event::revision);
  return result;
}

}  // namespace kvorum::mvcc
