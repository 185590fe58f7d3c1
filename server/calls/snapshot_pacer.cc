#include "server/calls/snapshot_pacer.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

void SnapshotPacer::OnBegun(MemberId to) {
  absl::MutexLock lock(&mutex_);
  members_[to].begun = clock_.Now();
}

void SnapshotPacer::OnTaken(MemberId to) {
  absl::MutexLock lock(&mutex_);
  members_[to].failures = 0;
}

void SnapshotPacer::OnFailed(MemberId to) {
  Duration rest;
  {
    absl::MutexLock lock(&mutex_);
    Member& member = members_[to];
    rest = PauseAfter(member);
    ++member.failures;
    ++member.unreported;
  }
  delayed_.After(rest, [this, to] { ReportOne(to); });
}

Duration SnapshotPacer::PauseAfter(const Member& member) const {
  constexpr int kDoublingsMax = 10;
  const Duration took = std::min<Duration>(clock_.Now() - member.begun, kMaxPause);
  return std::clamp<Duration>(took * (1 << std::min(member.failures, kDoublingsMax)), kMinPause,
                              kMaxPause);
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
    it->second.failures = 0;
    unreported = std::exchange(it->second.unreported, 0);
  }
  for (; unreported > 0; --unreported) report_(id);
}

}  // namespace kvorum::server
