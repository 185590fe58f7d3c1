#pragma once
// SnapshotDispatcher sends the snapshots that Raft requests, and reports their outcome to Raft.
//
// It first tries a checkpoint of the backend. If the recipient does not know that format, or the
// checkpoint cannot be taken, stored or verified, it sends a bbolt file within the same attempt.
// That file is built from the records, so a damaged block of this member is then detected here.
// After kFailuresToReport failed attempts in a row, it raises ConditionType::kSnapshotFailing.
//
// Thread-safe, and no method blocks. Step runs on the timer thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <optional>

#include "base/clock.h"
#include "base/status.h"
#include "raft/types.h"
#include "server/conditions.h"
#include "server/peer/peers.h"
#include "server/snapshot/database_snapshot.h"
#include "server/snapshot/snapshot_pacer.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class SnapshotDispatcher final : public Job {
 public:
  static constexpr int kFailuresToReport = 3;
  static constexpr Duration kStepInterval = std::chrono::seconds(5);
  // Failures are forgotten if no attempt follows in this time, because the recipient may have
  // accepted a snapshot whose response was lost.
  static constexpr Duration kForgetAfter = SnapshotPacer::kMaxPause + std::chrono::minutes(1);

  // All pointers must outlive this object. `peers` is null if there are no peers.
  struct Deps {
    const Clock* clock = nullptr;
    const StoreSlot* store = nullptr;
    Peers* peers = nullptr;
    Conditions* conditions = nullptr;
    DelayedCalls* delayed = nullptr;
    bool bbolt_only = false;
    RunRead run_read;
    std::function<Term()> term;
    std::function<bool()> leads;
    std::function<bool(MemberId)> is_removed;
    std::function<void(MemberId, bool ok)> report;  // Tells Raft how an attempt has ended.
  };
  explicit SnapshotDispatcher(const Deps& deps)
      : deps_(deps),
        pacer_(*deps.clock, *deps.delayed, [this](MemberId to) { deps_.report(to, false); }) {}

  // Sends the current state, which may be newer than the snapshot that Raft names in `message`.
  void Send(const raft::Message& message);
  // See peer::Handler.
  void OnSnapshotSent(MemberId to, bool ok);
  void OnProcessEnded(MemberId id) { pacer_.OnProcessEnded(id); }

  // Clears the conditions that no longer apply.
  TimePoint Step(TimePoint now) override;

 private:
  struct Failures {
    int count = 0;
    std::optional<TimePoint> idle_since;  // Unset during an attempt.
  };

  void OnCheckpointEnded(const raft::Message& message, const peer::CheckpointResult& result);
  void SendBboltFile(const raft::Message& message);
  void OnBboltFileTaken(raft::Message message, StatusOr<DatabaseSnapshot> taken);
  void OnFailed(MemberId to, const Status& error);

  const Deps deps_;
  SnapshotPacer pacer_;
  absl::Mutex mutex_;
  std::map<MemberId, Failures> failures_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
