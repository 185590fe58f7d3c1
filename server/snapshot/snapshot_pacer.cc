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
  members_[to].backoff = Duration::zero();
}

void SnapshotPacer::OnFailed(MemberId to) {
  Duration pause;
  {
    absl::MutexLock lock(&mutex_);
    Member& member = members_[to];
    member.backoff = NextBackoff(member);
    pause = std::max(member.backoff, kMinPause);
    ++member.unreported;
  }
  delayed_.After(pause, [this, to] { ReportOne(to); });
}

Duration SnapshotPacer::NextBackoff(const Member& member) const {
  // Cheap attempts need no long pause, however often they fail.
  constexpr int kMaxPausePerAttemptTime = 1024;
  const Duration took = std::min<Duration>(clock_.Now() - member.begun, kMaxPause);
  return std::min(std::clamp(2 * member.backoff, took, kMaxPausePerAttemptTime * took), kMaxPause);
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
    it->second.backoff = Duration::zero();
    unreported = std::exchange(it->second.unreported, 0);
  }
  for (; unreported > 0; --unreported) report_(id);
}

}  // namespace kvorum::server
