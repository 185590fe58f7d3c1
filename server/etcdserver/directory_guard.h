#pragma once
// DirectoryGuard decides what the process does when its data or WAL directory is lost.
//
//   1. If the member has no data open yet, as while it waits for the lock or for its cluster, the
//      process exits. The next start uses the directory that is now at the path.
//   2. A running member is fenced (EtcdServer::Fence). Its open files may be the only copy of the
//      data, so it stays up and serves snapshots.
//   3. The fence is lifted if the same directories return, unless a write has failed or another
//      process may have used them. The condition then tells the operator to restart the member.
//   4. The process exits once a quorum of the other members provably serves without it. The first
//      attempt to prove that comes after a grace period, because the same accident may have hit the
//      others, and they need time to detect it.
//
// The checks run on a thread of their own that is never joined, so a check that hangs delays
// neither a stage nor the shutdown. All methods are thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/cond_var.h"
#include "server/conditions.h"

namespace kvorum::server {

class DirectoryGuard {
 public:
  // The callbacks run on the guard's thread, possibly after Stop, so they must own what they use.
  struct Options {
    // Returns the condition if the loss is proven. May block.
    std::function<std::optional<Condition>()> find_loss;
    std::function<bool()> has_open_data;
    // Logs `reason` and exits the process.
    std::function<void(std::string_view reason, const Condition& loss)> exit;
    Duration interval = std::chrono::milliseconds(500);
    Duration grace = std::chrono::seconds(10);
    // How long IsFailureDueToLoss waits for a check.
    Duration check_timeout = std::chrono::seconds(5);
  };
  // These callbacks run on the guard's thread, and only after a loss.
  struct Member {
    std::function<void(const Condition& loss)> fence;
    // See EtcdServer::OthersServe. May block.
    std::function<bool(TimePoint lost_at)> others_serve;
    // See MemberDirectories::HaveReturned. May block.
    std::function<bool()> have_returned;
    // Lifts the fence, or returns a clause that says why the member cannot continue. May block.
    std::function<Status()> unfence;
  };

  static std::shared_ptr<DirectoryGuard> Start(Options options);

  // Reports that the member has opened its data and can be fenced.
  void Attach(Member member);
  // Returns true while the attached member is fenced.
  bool lost() const;
  // Returns true if the attached member has lost a directory, after waiting for a new check if
  // necessary. The process must then survive a failure that is otherwise fatal, and stays fenced.
  bool IsFailureDueToLoss();
  // Ends the checks and returns true, unless the attached member has lost a directory. The guard
  // then keeps using the member, so the process must exit without destroying it.
  bool Stop();

 private:
  enum class State { kChecking, kLost, kStopped };

  explicit DirectoryGuard(Options options) : options_(std::move(options)) {}
  void Run();
  // Returns the loss once the guard must act on it, or nullopt after Stop.
  std::optional<Condition> AwaitLoss();
  // Fences the member. Returns true once the fence is lifted, or false once the others serve.
  bool FenceUntilReturn(const Member& member, const Condition& loss);
  Status LiftFence(const Member& member);

  const Options options_;

  mutable absl::Mutex mutex_;
  CondVar changed_;
  State state_ ABSL_GUARDED_BY(mutex_) = State::kChecking;
  std::optional<Member> member_ ABSL_GUARDED_BY(mutex_);
  // True if a failure has suspended a thread of the member, which only a restart repairs.
  bool failed_ ABSL_GUARDED_BY(mutex_) = false;
  TimePoint next_check_ ABSL_GUARDED_BY(mutex_);
  // The start of the last check that found no loss.
  TimePoint intact_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
