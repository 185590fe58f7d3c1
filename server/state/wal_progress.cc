#include "server/state/wal_progress.h"

#include "base/clock.h"

namespace kvorum::server {

void WalProgress::SetSynced(Index last) {
  absl::MutexLock lock(&mutex_);
  synced_ = last;
  changed_.SignalAll();
}

void WalProgress::SetHalted(bool halted) {
  absl::MutexLock lock(&mutex_);
  halted_ = halted;
  changed_.SignalAll();
}

Index WalProgress::synced() const {
  absl::MutexLock lock(&mutex_);
  return synced_;
}

bool WalProgress::Wait(Index applied) const {
  absl::MutexLock lock(&mutex_);
  while (synced_ < applied && !halted_) changed_.WaitUntil(mutex_, TimePoint::max());
  return applied <= synced_;
}

}  // namespace kvorum::server
