#include "features/audit/pending_proposals.h"

#include <algorithm>
#include <utility>

namespace kvorum::audit {
namespace {

size_t MemoryOf(const server::Caller* caller) {
  constexpr size_t kOverheadBytes = 256;
  if (caller == nullptr) return kOverheadBytes;
  return kOverheadBytes + caller->user.size() + caller->certificate_name.size();
}

}  // namespace

void PendingProposals::Add(uint64_t id, std::shared_ptr<const server::Caller> caller,
                           TimePoint now) {
  absl::MutexLock lock(&mutex_);
  bytes_ += MemoryOf(caller.get());
  while (bytes_ > max_bytes_ && !entries_.empty()) EvictOldest();
  entries_.emplace(id, Entry{.caller = std::move(caller), .since = now});
}

void PendingProposals::Remove(uint64_t id) {
  absl::MutexLock lock(&mutex_);
  if (const auto found = entries_.find(id); found != entries_.end()) Erase(found);
}

std::optional<PendingProposals::Taken> PendingProposals::Take(uint64_t id) {
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) {
    if (id < first_evicted_ || id > last_evicted_) return std::nullopt;
    return Taken{.evicted = true};
  }
  Entry entry = Erase(found);
  while (!entries_.empty() && entries_.begin()->second.since + kOvertaken <= entry.since) {
    EvictOldest();
  }
  return Taken{.caller = std::move(entry.caller)};
}

PendingProposals::Entry PendingProposals::Erase(Entries::iterator position) {
  Entry entry = std::move(position->second);
  entries_.erase(position);
  bytes_ -= MemoryOf(entry.caller.get());
  return entry;
}

void PendingProposals::EvictOldest() {
  first_evicted_ = std::min(first_evicted_, entries_.begin()->first);
  last_evicted_ = std::max(last_evicted_, entries_.begin()->first);
  Erase(entries_.begin());
}

size_t PendingProposals::size() const {
  absl::MutexLock lock(&mutex_);
  return entries_.size();
}

std::optional<TimePoint> PendingProposals::oldest() const {
  absl::MutexLock lock(&mutex_);
  if (entries_.empty()) return std::nullopt;
  return entries_.begin()->second.since;
}

}  // namespace kvorum::audit
