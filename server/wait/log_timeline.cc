#include "server/wait/log_timeline.h"

#include <algorithm>

namespace kvorum::server {

// Entries that overwrite those of a deposed leader also replace their batches.
void LogTimeline::Add(const Batch& batch, Batches* batches) {
  while (!batches->empty() && batches->back().last >= batch.last) batches->pop_back();
  batches->push_back(batch);
  if (batches->size() > kBatches) batches->pop_front();
}

// The oldest batch may have started after `index`, so it is used only for its own last entry.
LogTimeline::Batch LogTimeline::Find(const Batches& batches, Index index) const {
  const auto found =
      std::lower_bound(batches.begin(), batches.end(), index,
                       [](const Batch& batch, Index wanted) { return batch.last < wanted; });
  if (found == batches.end()) return {};
  return found != batches.begin() || index == found->last ? *found : Batch();
}

void LogTimeline::OnLogged(Index last, TimePoint now) {
  absl::MutexLock lock(&mutex_);
  Add({.last = last, .begun = now, .ended = now}, &logged_);
}

void LogTimeline::OnSynced(Index last, TimePoint begun, TimePoint now) {
  absl::MutexLock lock(&mutex_);
  Add({.last = last, .begun = begun, .ended = now}, &synced_);
}

void LogTimeline::OnCommitted(Index last, TimePoint now) {
  absl::MutexLock lock(&mutex_);
  Add({.last = last, .begun = now, .ended = now}, &committed_);
}

void LogTimeline::Fill(Index index, WriteTimes* times) const {
  absl::MutexLock lock(&mutex_);
  times->logged = Find(logged_, index).ended;
  const Batch synced = Find(synced_, index);
  times->write_begun = synced.begun;
  times->synced = synced.ended;
  times->committed = Find(committed_, index).ended;
}

}  // namespace kvorum::server
