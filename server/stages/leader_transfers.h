#pragma once
// LeaderTransfers tracks the MoveLeader requests in progress.
//
// Each request is passed to Raft once and completes when its target becomes the leader. Raft
// silently aborts a transfer after an election timeout, so a failed transfer ends at the client's
// deadline. Step polls the leader once per tick.
//
// Step runs on the `timers` thread; the other methods are thread-safe. Follows etcd
// server/etcdserver/server.go MoveLeader.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "server/errors.h"
#include "server/stages/job_stage.h"
#include "server/waiter.h"

namespace kvorum::server {

class LeaderTransfers final : public Job {
 public:
  // Everything referenced here must outlive this object.
  struct Deps {
    MemberId self;
    const Clock* clock = nullptr;
    Duration interval;                       // The polling interval.
    std::function<MemberId()> leader;        // Returns 0 if there is no leader.
    std::function<bool(MemberId)> is_voter;  // According to the local membership.
    std::function<void(MemberId)> transfer;  // Starts the transfer in Raft. Must not block.
  };
  explicit LeaderTransfers(Deps deps) : deps_(std::move(deps)) {}

  // See Server::MoveLeader.
  void Begin(MemberId target, TimePoint deadline, Waiter* waiter);
  // Returns true if the waiter was removed and will not be resumed. The transfer continues.
  bool Abandon(Waiter* waiter);
  // Call this when the process of `target` has exited. Transfers to it fail immediately with the
  // timeout error. Otherwise members that shut down at the same time would wait for each other.
  void GiveUp(MemberId target);
  // Fails all waiters with `error` and rejects new ones.
  void Close(Error error);

  TimePoint Step(TimePoint now) override;

 private:
  struct Transfer {
    MemberId from;
    MemberId to;
    TimePoint began;
    TimePoint deadline;
    Waiter* waiter;
  };
  Error Refusal(MemberId target) const;
  // Completes the transfers for which `over` returns true, with `error`.
  void End(const std::function<bool(const Transfer&)>& over, Error error);
  void LogFinished(const Transfer& transfer, TimePoint now) const;

  const Deps deps_;
  absl::Mutex mutex_;
  std::vector<Transfer> transfers_ ABSL_GUARDED_BY(mutex_);  // One per pending request.
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
