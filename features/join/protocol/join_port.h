#pragma once
// JoinPort carries the requests of --auto-join over the peer port. It treats them as bytes.
// Unlike the rest of the transport, it works before the member has an identity.
//
// Thread-safe.

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::join {

inline constexpr char kJoinPath[] = "/kvorum/join";
// Maximum size of a request or a response.
inline constexpr size_t kMaxJoinMessageBytes = 128 << 10;

class JoinPort {
 public:
  using Done = std::function<void(StatusOr<std::string> response)>;
  // The functions run on an I/O thread, until Peers::Stop returns, and must not block.
  struct Handlers {
    // `respond` must be called once, on any thread. An error rejects the request as malformed.
    std::function<void(const std::string& request, Done respond)> on_request;
    // Before Peers::Start, receives the peer URLs of a member that tried to reach Raft here.
    std::function<void(const std::vector<std::string>& urls)> on_raft_request;
  };

  virtual ~JoinPort() = default;

  // Starts serving join requests, or replaces the handlers. Until Peers::Start, all other requests
  // are rejected. REQUIRES: Peers::Start has not been called.
  virtual void ServeJoins(Handlers handlers) = 0;
  // Calls `done` once, within `timeout`, on any thread. The request may arrive twice. The error is
  // Unimplemented if a server responded that does not serve join requests. Unless `address` is
  // empty, it selects one of the IP addresses of the URL's host name.
  virtual void SendJoinRequest(const std::string& url, const std::string& address,
                               std::string request, Duration timeout, Done done) = 0;
  // Like SendJoinRequest, for the member's Topic::kSpace (server/peer/topics.h).
  virtual void FetchSpace(const std::string& /*url*/, Duration /*timeout*/, const Done& done) {
    done(absl::UnimplementedError("this port carries only join requests"));
  }
  // Returns a member's `urls`, starting with the URL that is known to work.
  virtual std::vector<std::string> InDialOrder(const std::vector<std::string>& urls) const {
    return urls;
  }
};

}  // namespace kvorum::join
