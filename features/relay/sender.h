#pragma once
// Sender is the relaying member's side of the protocol (protocol.h).
//
// An announcement contains nothing of the caller or the request. These are handed out once, to the
// holder of the ticket, which only the peer URL of the addressed member receives. A member of
// another cluster at that URL rejects the announcement, so it never sees a token.
//
// Threads: the thread of its Environment.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "features/relay/environment.h"
#include "features/relay/protocol.h"

namespace kvorum::relay {

class Sender {
 public:
  // Each request occupies a connection, and the peer port accepts 1,024 for all purposes.
  static constexpr size_t kMaxRequestsPerMember = 32;
  static constexpr size_t kMaxRequests = 96;

  using Done = std::function<void(Outcome)>;

  // `environment` must outlive this object.
  explicit Sender(Environment* environment) : environment_(*environment) {}

  // Has the member that the request names serve it. Calls `done` once, possibly at once, and at the
  // latest after the request's timeout. `id` must differ from that of any pending request.
  void Send(uint64_t id, Forwarded forwarded, Done done);
  // Finishes the request with `status`, unless it has finished already.
  void Cancel(uint64_t id, const grpc::Status& status) { Finish(id, {.status = status}); }
  void CancelAll(const grpc::Status& status);

  // Returns the response to a request for kFetchPath.
  http::Reply ServeFetch(const http::Request& request);

 private:
  struct Pending {
    MemberId to;
    Forwarded forwarded;
    Done done;
    std::vector<std::string> urls;
    size_t url = 0;      // The index of the URL of the current attempt.
    std::string ticket;  // Empty once the request has been fetched.
    Handle operation;
    Handle fetch_timer;
    Handle timer;
  };

  grpc::Status CheckLimits(MemberId to, const Forwarded& forwarded) const;
  void Announce(uint64_t id);
  void OnReply(uint64_t id, StatusOr<http::Reply> reply);
  // Finds out whether a server without the relay belongs to this cluster.
  void IdentifyServer(uint64_t id);
  // Tries the next URL, or else finishes the request with `reason`.
  void FailAttempt(uint64_t id, const std::string& reason);
  void Finish(uint64_t id, Outcome outcome);

  Environment& environment_;
  std::map<uint64_t, Pending> pending_;
};

}  // namespace kvorum::relay
