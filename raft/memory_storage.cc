#include <algorithm>

#include "base/check.h"
#include "raft/log_unstable.h"
#include "raft/storage.h"

namespace kvorum::raft {

MemoryStorage::MemoryStorage() : snapshot_(std::make_shared<const Snapshot>()) {}

std::optional<Term> MemoryStorage::TermAt(Index i) const {
  if (i == compacted_.index) return compacted_.term;
  if (i < FirstIndex() || i > LastIndex()) return std::nullopt;
  if (i < first_in_memory_) return EvictedTerm(i)->term;
  return entries_[i - first_in_memory_].term;
}

std::deque<EntryId>::const_iterator MemoryStorage::EvictedTerm(Index i) const {
  const auto behind =
      std::upper_bound(evicted_.begin(), evicted_.end(), i,
                       [](Index index, const EntryId& run) { return index < run.index; });
  CHECK(behind != evicted_.begin());
  return std::prev(behind);
}

Index MemoryStorage::EndOfEvictedTerm(Index i) const {
  CHECK_LE(FirstIndex(), i);
  CHECK_LT(i, first_in_memory_);
  const auto next = std::next(EvictedTerm(i));
  return next == evicted_.end() ? first_in_memory_ : next->index;
}

std::optional<std::vector<Entry>> MemoryStorage::Entries(Index lo, Index hi,
                                                         uint64_t max_bytes) const {
  CHECK_LT(lo, hi);
  CHECK_LE(hi, LastIndex() + 1);
  if (lo < first_in_memory_) return std::nullopt;
  return CopyLimited(entries_, lo - first_in_memory_, hi - first_in_memory_, max_bytes);
}

Status MemoryStorage::ApplySnapshot(SnapshotPtr snapshot) {
  const Index held = snapshot_->metadata.index;
  if (held != Index(0) && held >= snapshot->metadata.index) {
    return absl::FailedPreconditionError("raft: snapshot is not newer than the current one");
  }
  snapshot_ = std::move(snapshot);
  compacted_ = {.term = snapshot_->metadata.term, .index = snapshot_->metadata.index};
  evicted_.clear();
  first_in_memory_ = FirstIndex();
  Erase(0, entries_.size());
  return absl::OkStatus();
}

void MemoryStorage::Append(std::vector<Entry> entries) {
  auto from = entries.begin();
  while (from != entries.end() && from->index < FirstIndex()) ++from;
  if (from == entries.end()) return;
  CHECK_LE(from->index, LastIndex() + 1) << "the append would leave a gap in the Raft log";
  CHECK_LE(first_in_memory_, from->index) << "cannot replace an entry that was evicted from memory";
  const uint64_t keep = from->index - first_in_memory_;
  Erase(keep, entries_.size());
  for (auto entry = from; entry != entries.end(); ++entry) memory_bytes_ += MemoryBytes(*entry);
  entries_.insert(entries_.end(), std::make_move_iterator(from),
                  std::make_move_iterator(entries.end()));
}

Status MemoryStorage::CreateSnapshot(Index i, const ConfState& conf_state, SharedBytes data) {
  if (i <= snapshot_->metadata.index) {
    return absl::FailedPreconditionError("raft: snapshot is not newer than the current one");
  }
  const std::optional<Term> term = TermAt(i);
  CHECK(term.has_value()) << "snapshot at " << i << " outside the log [" << FirstIndex() << ", "
                          << LastIndex() << "]";
  auto made = std::make_shared<Snapshot>();
  made->metadata = {.index = i, .term = *term, .conf_state = conf_state};
  made->data = std::move(data);
  snapshot_ = std::move(made);
  return absl::OkStatus();
}

Status MemoryStorage::Compact(Index i) {
  if (i < FirstIndex()) return absl::FailedPreconditionError("raft: already compacted");
  CHECK_LE(i, LastIndex());
  compacted_ = {.term = *TermAt(i), .index = i};
  const Index first = FirstIndex();
  while (!evicted_.empty() && EndOfFirstRun() <= first) evicted_.pop_front();
  if (!evicted_.empty()) evicted_.front().index = std::max(evicted_.front().index, first);
  if (first > first_in_memory_) DropFromMemory(first);
  return absl::OkStatus();
}

void MemoryStorage::Evict(Index i) {
  if (i <= first_in_memory_) return;
  CHECK_LE(i, LastIndex() + 1);
  CHECK_LE(i, snapshot_->metadata.index + 1)
      << "cannot evict entries that the latest snapshot does not cover";
  for (uint64_t k = 0; k < i - first_in_memory_; ++k) {
    const Entry& entry = entries_[k];
    if (evicted_.empty() || evicted_.back().term != entry.term) evicted_.push_back(IdOf(entry));
  }
  DropFromMemory(i);
}

void MemoryStorage::DropFromMemory(Index below) {
  Erase(0, below - first_in_memory_);
  first_in_memory_ = below;
}

void MemoryStorage::Erase(uint64_t first, uint64_t last) {
  const auto begin = entries_.begin() + static_cast<ptrdiff_t>(first);
  const auto end = entries_.begin() + static_cast<ptrdiff_t>(last);
  for (auto entry = begin; entry != end; ++entry) memory_bytes_ -= MemoryBytes(*entry);
  entries_.erase(begin, end);
}

Index MemoryStorage::EndOfFirstRun() const {
  return evicted_.size() > 1 ? evicted_[1].index : first_in_memory_;
}

}  // namespace kvorum::raft
