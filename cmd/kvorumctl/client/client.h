#pragma once
// Client opens connections to members and logs in. One login is valid on all members.

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/kvorumctl/client/connection.h"
#include "cmd/kvorumctl/client/options.h"

namespace kvorum::ctl {

using Connections = std::vector<std::unique_ptr<Connection>>;

// The const methods are thread-safe.
class Client {
 public:
  explicit Client(ClientOptions options);

  const ClientOptions& options() const { return options_; }

  // Connects to the user's endpoints concurrently, for at most the dial timeout, and returns one
  // connection for each; see Connection::error. It retries refused connections until one succeeds.
  // A single endpoint is treated as a possible load balancer (balancer.h).
  Connections Connect() const;
  // Returns one connection for each URL, without dialing. While there is a token, a URL that fails
  // CheckMaySendToken gets a closed connection.
  Connections Open(const std::vector<std::string>& urls) const;
  // Dials until each connection is ready or has failed, or until `deadline`. Returns those, and
  // leaves the others in `*connections`.
  Connections TakeDialed(Connections* connections, TimePoint deadline) const;
  // Returns FailedPrecondition if the user's endpoints all have TLS and `url` does not, because a
  // token or password would then be exposed.
  Status CheckMaySendToken(const std::string& url) const;

  // Logs in through the first of `connections` that can, if a user is configured and the cluster
  // has authentication enabled. Waits for at most two command timeouts. A login needs a quorum:
  // IsNoLeader holds for the error if the members have no leader.
  Status LogIn(const Connections& connections);
  // Returns true if a user and a password are configured.
  bool HasPassword() const;
  // Logs in through `connection` without keeping the token. Returns "" if the cluster has
  // authentication disabled, and InvalidArgument if the name or the password is wrong.
  StatusOr<std::string> RequestToken(Connection& connection, Cancellation* cancellation) const;

  // Returns the options for RPCs that must finish within one command timeout from now.
  CallOptions NewCallOptions() const;
  // Returns a string that is equal for two spellings of an endpoint, such as with and without
  // "http://".
  std::string Canonical(const std::string& endpoint) const;
  // Returns `endpoint` as a URL whose scheme shows whether it is dialed with TLS.
  std::string UrlOf(const std::string& endpoint) const;
  // Returns true for a loopback address or a Unix socket, either of which may be a tunnel.
  bool IsLocal(const std::string& endpoint) const;

 private:
  bool UsesTls(const std::string& endpoint) const;

  const ClientOptions options_;
  std::string token_;
};

}  // namespace kvorum::ctl
