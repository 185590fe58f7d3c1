#include "cmd/kvorumctl/client/session.h"

#include <chrono>

#include "base/clock.h"
#include "net/dial/channels.h"

namespace kvorum::ctl {
namespace {

constexpr Duration kRetryPause = std::chrono::milliseconds(200);

bool WasTurnedAway(const Status& status) {
  return IsNoLeader(status) || status.message() == "etcdserver: too many requests";
}

bool IsAmbiguous(const Status& status) {
  if (WasTurnedAway(status)) return false;
  // etcd passes on the expiry of its own timeouts without a code.
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         status.message() == "context deadline exceeded" ||
         status.message() == "raft proposal dropped";
}

// Polls while it waits, because gRPC reconnects only then.
void Pause() {
  const TimePoint end = SystemClock().Now() + kRetryPause;
  while (SystemClock().Now() < end) dial::PollConnections(kRetryPause);
}

}  // namespace

Status Session::Open() {
  connections_ = client_.Connect();
  Status failure = absl::UnavailableError("no endpoint is given");
  for (const auto& connection : connections_) {
    if (!connection->error().ok()) {
      failure = WithContext(connection->error(), "cannot connect to " + connection->endpoint());
    }
  }
  std::erase_if(connections_, [](const auto& connection) { return !connection->error().ok(); });
  if (connections_.empty()) return failure;
  return WithContext(client_.LogIn(connections_), "cannot log in");
}

Status Session::Call(const std::string& method, const google::protobuf::MessageLite& request,
                     google::protobuf::MessageLite* response, bool* ambiguous) {
  const auto attempt = [&](Connection& connection, const CallOptions& options) {
    return connection.Call(method, request, response, options);
  };
  return Run(attempt, ambiguous);
}

Status Session::RenewLogin(const std::string& rejected) {
  RETURN_IF_ERROR(login_refusal_);
  if (client_.NewCallOptions().token != rejected) return absl::OkStatus();
  Status login = client_.LogIn(connections_);
  if (absl::IsInvalidArgument(login)) login_refusal_ = login;
  return login;
}

Status Session::Run(const Attempt& attempt, bool* ambiguous) {
  const TimePoint end = SystemClock().Now() + retry_period_;
  while (true) {
    CallOptions options;
    size_t endpoint = 0;
    {
      absl::MutexLock lock(&mutex_);
      options = client_.NewCallOptions();
      endpoint = current_;
    }
    options.require_leader = true;
    Status status = attempt(*connections_[endpoint], options);
    if (NeedsLogin(status)) {
      absl::MutexLock lock(&mutex_);
      // Other threads may have spent the retry period on logins that timed out.
      if (SystemClock().Now() >= end) return status;
      const Status login = RenewLogin(options.token);
      if (absl::IsInvalidArgument(login)) return WithContext(login, "cannot log in again");
      // The token came from the command line, so there is no way to renew it.
      if (login.ok() && client_.NewCallOptions().token == options.token) return status;
    } else if (IsAmbiguous(status) || WasTurnedAway(status)) {
      if (ambiguous != nullptr && IsAmbiguous(status)) *ambiguous = true;
      absl::MutexLock lock(&mutex_);
      if (current_ == endpoint) current_ = (endpoint + 1) % connections_.size();
    } else {
      return status;
    }
    if (SystemClock().Now() >= end) return status;
    Pause();
  }
}

}  // namespace kvorum::ctl
