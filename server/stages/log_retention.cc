#include "server/stages/log_retention.h"

#include <algorithm>

namespace kvorum::server {

void LogRetention::Add(std::span<const LogEntry> entries) {
  // A limit below the usual step would otherwise have no effect.
  const uint64_t step_bytes = std::min(kStepBytes, bounds_.memory_bytes);
  for (const LogEntry& entry : entries) {
    if (steps_.empty() || bytes_ - steps_.back().begin >= step_bytes) {
      steps_.push_back({.begin = bytes_});
    }
    bytes_ += LogBytes(entry);
    steps_.back().last = entry.index;
    steps_.back().end = bytes_;
  }
}

Index LogRetention::LastBeyond(uint64_t bytes, Index applied) const {
  const auto kept = std::partition_point(steps_.begin(), steps_.end(), [&](const Step& step) {
    return bytes_ - step.end >= bytes && step.last <= applied;
  });
  return kept == steps_.begin() ? Index(0) : std::prev(kept)->last;
}

LogRetention::Ends LogRetention::At(Index applied, bool all_entries, Index replicated) const {
  Ends ends{.forgotten = LastBeyond(bounds_.catchup_bytes, applied),
            .evicted = std::max(LastBeyond(bounds_.memory_bytes, applied),
                                LastBeyond(kRecentBytes, std::min(applied, replicated)))};
  if (!all_entries && applied.value() > entries_) {
    ends.forgotten = std::max(ends.forgotten, applied - entries_);
  }
  return ends;
}

LogRetention::Ends LogRetention::AloneAt(Index applied) const {
  Ends ends = At(applied, /*all_entries=*/false, /*replicated=*/applied);
  ends.forgotten = std::max(ends.forgotten, ends.evicted);
  return ends;
}

void LogRetention::Forget(Index index) {
  while (!steps_.empty() && steps_.front().last <= index) steps_.pop_front();
}

}  // namespace kvorum::server
