#pragma once
// Session runs the RPCs of a long command, and survives leader changes and the loss of members.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <functional>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/client/connection.h"

namespace kvorum::ctl {

// After Open, several threads may run RPCs at the same time. They share the endpoint and the login.
class Session {
 public:
  // Long enough for several elections, or for a member to restart.
  static constexpr Duration kRetryPeriod = std::chrono::seconds(30);

  // `client` must outlive the session.
  explicit Session(Client& client, Duration retry_period = kRetryPeriod)
      : client_(client), retry_period_(retry_period) {}

  // Connects and logs in. Fails if no endpoint can be reached.
  Status Open();

  // Runs a unary RPC. After a temporary failure it tries the next endpoint, for a limited time, and
  // it renews an expired login. `request` must therefore be safe to repeat. Sets `*ambiguous` if a
  // failed attempt may have taken effect. REQUIRES: Open has succeeded.
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite* response, bool* ambiguous = nullptr);
  // Like Call, for any exchange with one endpoint.
  using Attempt = std::function<Status(Connection&, const CallOptions&)>;
  Status Run(const Attempt& attempt, bool* ambiguous = nullptr);

 private:
  // Logs in again, unless another thread has already replaced the token `rejected`.
  Status RenewLogin(const std::string& rejected) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Client& client_;
  Duration retry_period_;
  Connections connections_;
  absl::Mutex mutex_;  // Also guards the token of `client_`.
  size_t current_ ABSL_GUARDED_BY(mutex_) = 0;
  Status login_refusal_ ABSL_GUARDED_BY(mutex_);  // A wrong password is sent only once.
};

}  // namespace kvorum::ctl
