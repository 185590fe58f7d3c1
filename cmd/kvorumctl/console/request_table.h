#pragma once
// RequestTable holds the requests in progress. It limits their number, and cancels them when their
// session is closed or the proxy stops.
//
// Not thread-safe, but any thread may use and release an entry.

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "cmd/kvorumctl/client/cancellation.h"

namespace kvorum::ctl::console {

class RequestTable {
 public:
  static constexpr size_t kMaxRequests = 256;
  // A lane is a group of requests that may stall together, such as the unary RPCs to one endpoint.
  // Its limit leaves capacity for the other lanes.
  static constexpr size_t kMaxRequestsPerLane = 32;

  struct Entry {
    std::string lane;
    std::string session;
    Cancellation cancellation;
  };

  // Adds a request, which counts until the result is released. Returns null if a limit is reached.
  std::shared_ptr<Entry> Admit(const std::string& lane, const std::string& session);

  void CancelSession(const std::string& session);
  void CancelAll();

 private:
  std::vector<std::weak_ptr<Entry>> entries_;
};

}  // namespace kvorum::ctl::console
