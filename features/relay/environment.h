#pragma once
// Environment is all that Sender and Receiver use of their member and of the network, so that tests
// can run them without threads, sockets or a clock.
//
// Threads: all methods and callbacks run on one thread.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "features/relay/protocol.h"
#include "net/http/message.h"

namespace kvorum::relay {

// Destroying the handle of an operation cancels it, and its callback is then never called. A
// callback may destroy its own handle, and never runs before the handle has been returned.
using Handle = std::shared_ptr<void>;

struct PeerRequest {
  std::string url;
  std::string method = "POST";
  std::string path;
  http::Headers headers;
};

class Environment {
 public:
  virtual ~Environment() = default;

  virtual ClusterId cluster() const = 0;
  virtual MemberId self() const = 0;
  // Returns the member's peer URLs in the order in which to try them, or nullopt if the cluster
  // has no such member.
  virtual std::optional<std::vector<std::string>> PeerUrls(MemberId id) = 0;
  // Moves `url` to the front of the member's PeerUrls.
  virtual void Prefer(MemberId id, const std::string& url) = 0;
  virtual bool auth_enabled() const = 0;
  // Returns true if the peer connections in both directions have verified certificates: the one
  // on which `announcement` has arrived, and one to `url`.
  virtual bool IsVerified(const http::Request& announcement, const std::string& url) const = 0;
  // Returns the time in which a running member fetches an announced request.
  virtual Duration fetch_timeout() const = 0;

  virtual Handle After(Duration delay, std::function<void()> work) = 0;
  // Only the connection attempt has a timeout.
  virtual Handle Send(const PeerRequest& request,
                      std::function<void(StatusOr<http::Reply>)> done) = 0;
  // Serves the request on this member.
  virtual Handle Serve(const Forwarded& forwarded, MemberId relayed_by,
                       std::function<void(Outcome)> done) = 0;
};

}  // namespace kvorum::relay
