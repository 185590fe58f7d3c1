#include "ctl/client/session.h"

#include <chrono>

#include "base/clock.h"
#include "server/discovery/channels.h"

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
  while (SystemClock().Now() < end) server::discovery::PollConnections(kRetryPause);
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

Status Session::Run(const Attempt& attempt, bool* ambiguous) {
  const TimePoint end = SystemClock().Now() + retry_period_;
  while (true) {
    CallOptions options = client_.NewCallOptions();
    options.require_leader = true;
    Status status = attempt(*connections_[current_], options);
    if (NeedsLogin(status)) {
      const Status login = client_.LogIn(connections_);
      if (absl::IsInvalidArgument(login)) return WithContext(login, "cannot log in again");
      // The token came from the command line, so there is no way to renew it.
      if (login.ok() && client_.NewCallOptions().token == options.token) return status;
    } else if (IsAmbiguous(status) || WasTurnedAway(status)) {
      if (ambiguous != nullptr && IsAmbiguous(status)) *ambiguous = true;
      current_ = (current_ + 1) % connections_.size();
    } else {
      return status;
    }
    if (SystemClock().Now() >= end) return status;
    Pause();
  }
}

}  // namespace kvorum::ctl
