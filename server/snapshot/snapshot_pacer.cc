#include "server/snapshot/snapshot_pacer.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

void SnapshotPacer::OnBegun(MemberId to) {
  absl::MutexLock lock(&mutex_);
  members_[to].begun = clock_.Now();
}

void SnapshotPacer::OnTaken(MemberId to) {
  absl::MutexLock lock(&mutex_);
  members_[to].backoff.Reset();
}

void SnapshotPacer::OnFailed(MemberId to) {
  // Cheap attempts need no long pause, however often they fail.
  constexpr int kMaxPausePerAttemptTime = 1024;
  Duration pause;
  {
    absl::MutexLock lock(&mutex_);
    Member& member = members_[to];
    const Duration took = std::min<Duration>(clock_.Now() - member.begun, kMaxPause);
    const Duration limit = std::min(kMaxPausePerAttemptTime * took, kMaxPause);
    pause = std::max(member.backoff.Next({.min = took, .max = limit}), kMinPause);
    ++member.unreported;
  }
  delayed_.After(pause, [this, to] { ReportOne(to); });
}

void SnapshotPacer::ReportOne(MemberId to) {
  {
    absl::MutexLock lock(&mutex_);
    Member& member = members_[to];
    if (member.unreported == 0) return;  // Already reported by OnProcessEnded.
    --member.unreported;
  }
  report_(to);
}

void SnapshotPacer::OnProcessEnded(MemberId id) {
  int unreported = 0;
  {
    absl::MutexLock lock(&mutex_);
    const auto it = members_.find(id);
    if (it == members_.end()) return;
    it->second.backoff.Reset();
    unreported = std::exchange(it->second.unreported, 0);
  }
  for (; unreported > 0; --unreported) report_(id);
}

}  // namespace kvorum::server
