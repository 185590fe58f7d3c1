#pragma once
// Publisher proposes this member's name and client URLs at startup, and retries until the entry is
// applied. The member is ready once that has happened and the cluster has agreed on a version
// (server/versions/version_monitor.h).
//
// Step runs on the `timers` thread; the other methods are thread-safe. Follows etcd
// server/etcdserver/server.go publishV3.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>

#include "base/clock.h"
#include "base/threads/cond_var.h"
#include "base/types.h"
#include "server/calls/proposer.h"
#include "server/config.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class Publisher final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(20);

  // All must outlive this. `on_caught_up` is called once, before the member becomes ready, when it
  // has applied every entry that was committed before it started. Nothing is proposed until
  // `may_publish` returns true.
  Publisher(const Config& config, ClusterId cluster, const Membership& membership,
            Proposer& proposer, std::function<bool()> may_publish,
            std::function<void()> on_caught_up);

  // Proposes the attributes if necessary, and checks whether the member is ready.
  TimePoint Step(TimePoint now) override;

  // Proposes the attributes again without waiting for a timeout. The installed snapshot may cover
  // the entry of the proposal in flight, which this member then never applies.
  void OnSnapshotInstalled();

  // Blocks until the member is ready (true) or Stop was called (false).
  bool WaitReady();
  bool ready() const;
  void Stop();

 private:
  enum class State { kPublishing, kPublished, kReady, kStopped };

  void PublishAttributes(uint64_t attempt);
  void OnPublished();
  void OnFailed(uint64_t attempt, Error error);
  void Set(State state) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Config& config_;
  const ClusterId cluster_;
  const Membership& membership_;
  Proposer& proposer_;
  const std::function<bool()> may_publish_;
  const std::function<void()> on_caught_up_;

  mutable absl::Mutex mutex_;
  CondVar changed_;  // Signaled when `state_` changes.
  State state_ ABSL_GUARDED_BY(mutex_) = State::kPublishing;
  uint64_t attempts_ ABSL_GUARDED_BY(mutex_) = 0;
  bool in_progress_ ABSL_GUARDED_BY(mutex_) = false;  // True while the last attempt is awaited.
  bool caught_up_ ABSL_GUARDED_BY(mutex_) = false;    // True once an attempt has been applied.
};

}  // namespace kvorum::server
