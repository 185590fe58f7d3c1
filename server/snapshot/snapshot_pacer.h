#pragma once
// SnapshotPacer applies exponential backoff to snapshots that a member failed to accept.
//
// Raft retries at the first heartbeat after it learns of a failure, and each attempt reads the
// whole store and saturates the network. A member that lacks disk space rejects every attempt. The
// pacer therefore delays the failure report by the duration of the attempt or by twice the previous
// delay, whichever is longer, between kMinPause and kMaxPause. If the member's process exits, the
// failure is reported immediately, because the restarted process may accept the snapshot. Until the
// report, Raft sends the member only heartbeats.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/types.h"
#include "server/stages/delayed_calls.h"

namespace kvorum::server {

class SnapshotPacer {
 public:
  static constexpr Duration kMinPause = std::chrono::seconds(1);
  static constexpr Duration kMaxPause = std::chrono::minutes(10);

  // `report` reports a failure to Raft. `clock` and `delayed` must outlive this object, which in
  // turn must outlive the calls that it schedules on `delayed`.
  SnapshotPacer(const Clock& clock, DelayedCalls& delayed, std::function<void(MemberId)> report)
      : clock_(clock), delayed_(delayed), report_(std::move(report)) {}

  // For each attempt, call OnBegun and then OnTaken or OnFailed. Each failure is reported once.
  void OnBegun(MemberId to);
  void OnTaken(MemberId to);
  void OnFailed(MemberId to);

  void OnProcessEnded(MemberId id);

 private:
  struct Member {
    TimePoint begun;
    Backoff backoff;     // The delays before kMinPause applies.
    int unreported = 0;  // Failures not yet reported to Raft.
  };
  void ReportOne(MemberId to);

  const Clock& clock_;
  DelayedCalls& delayed_;
  const std::function<void(MemberId)> report_;

  absl::Mutex mutex_;
  std::map<MemberId, Member> members_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
