#pragma once
// Login holds the token with which the proxy acts for the user of the command line. With --user it
// logs in on demand: after a start without a quorum, and whenever a member rejects the token.
//
// Thread-safe. Concurrent requests log in independently, so a stalled member delays only its own.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::ctl::console {

// Returns true if a new login may resolve the error with this text, which may also be the
// cancel_reason of a watch.
bool IsTokenRejection(std::string_view error);

class Login {
 public:
  // After the password has been rejected, the next login waits for this long, so that the page's
  // polling does not flood the cluster with failed logins.
  static constexpr Duration kPauseAfterRejection = std::chrono::seconds(10);

  // Behaves like Client::RequestToken.
  using RequestToken = std::function<StatusOr<std::string>()>;

  // `token` is nullopt if a login is still required, and "" if RPCs need no token. `clock` must
  // outlive this object.
  explicit Login(std::optional<std::string> token, const Clock* clock = &SystemClock())
      : clock_(clock), token_(std::move(token)) {}

  // Returns the current token, and calls `request_token` first if there is none. Returns
  // Unauthenticated if the password is no longer valid.
  StatusOr<std::string> Token(const RequestToken& request_token);
  // Discards `rejected`, unless another request has already replaced it.
  void Discard(const std::string& rejected);

 private:
  const Clock* const clock_;
  absl::Mutex mutex_;
  std::optional<std::string> token_ ABSL_GUARDED_BY(mutex_);
  Status rejection_ ABSL_GUARDED_BY(mutex_);
  TimePoint paused_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::ctl::console
