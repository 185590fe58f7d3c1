#pragma once
// RecoveryInbox receives `kvorumutl recover-from-backup` while --auto-join waits, and passes one
// request at a time to the joiner's thread.

#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/datadir/local_request.h"

namespace kvorum::recovery {

class RecoveryInbox {
 public:
  using Request = std::shared_ptr<server::LocalRequest>;

  explicit RecoveryInbox(const std::string& member_dir)
      : listener_(std::in_place, member_dir, std::bind_front(&RecoveryInbox::Receive, this)) {}
  ~RecoveryInbox() {
    listener_.reset();
    if (const Request request = Take()) {
      request->Finish(absl::FailedPreconditionError(
          "no recovery was started, because this host no longer waits to join; check its log"));
    }
  }

  // Returns null if no request is pending.
  Request Take() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(pending_, nullptr);
  }

  // Keeps or refuses a request. The listener calls it, and calls must not overlap.
  void Receive(const Request& request) {
    if (request->command().name != "recover-from-backup") {
      return request->Finish(absl::FailedPreconditionError(
          "this host has no running member, and waits to join a cluster. Run the command on a "
          "survivor; if there is none, see docs/restore.md"));
    }
    if (const Request earlier = current_.lock()) {
      using State = server::LocalRequest::State;
      const State state = earlier->state();
      if (state != State::kCancelled) {
        return request->Finish(absl::FailedPreconditionError(
            state == State::kOpen
                ? "a recovery is already running on this host; end its command to cancel it"
                : "an earlier run of this command has passed the point of no return, and its "
                  "cluster is starting; follow it in the server's log"));
      }
      request->Say("An earlier run was cancelled. Waiting for the server to discard its files.");
    }
    current_ = request;
    absl::MutexLock lock(&mutex_);
    pending_ = request;
  }

 private:
  absl::Mutex mutex_;
  Request pending_ ABSL_GUARDED_BY(mutex_);
  Request::weak_type current_;  // Used only by the listener's thread.
  std::optional<server::LocalRequestListener> listener_;
};

}  // namespace kvorum::recovery
