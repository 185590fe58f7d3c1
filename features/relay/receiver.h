#pragma once
// Receiver is the answering member's side of the protocol (protocol.h).
//
// Anyone can send an announcement, so it is only a hint. The request and its credentials are
// fetched from the peer URL that the membership gives for the relaying member. That fetch succeeds
// only with a ticket that this member has been sent, so only the relaying member gets a response.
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

class Receiver {
 public:
  // The limit of announcements that are being fetched or served.
  static constexpr size_t kMaxRequests = 128;

  using Respond = std::function<void(http::Reply)>;

  // `environment` must outlive this object.
  explicit Receiver(Environment* environment) : environment_(*environment) {}

  // Serves a request for kAnnouncePath. Calls `respond` once, possibly at once. `request` must stay
  // valid until then, and `id` must differ from that of any pending request.
  void Serve(uint64_t id, const http::Request* request, Respond respond);
  // Stops serving the request and responds to it, unless it has finished already.
  void Cancel(uint64_t id);
  void CancelAll();

 private:
  struct Pending {
    const http::Request* announcement = nullptr;
    Envelope envelope;
    Respond respond;
    std::vector<std::string> urls;
    size_t url = 0;  // The index of the URL of the current attempt.
    Handle operation;
    Handle timer;
  };

  void Fetch(uint64_t id);
  void OnFetched(uint64_t id, const StatusOr<http::Reply>& reply);
  void FailAttempt(uint64_t id);
  void Finish(uint64_t id, http::Reply reply);

  Environment& environment_;
  std::map<uint64_t, Pending> pending_;
};

}  // namespace kvorum::relay
