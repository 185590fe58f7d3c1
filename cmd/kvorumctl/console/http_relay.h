#pragma once
// HttpRelay fetches /metrics, /health and /version from a member, with the user's certificates and
// without a token. Only the status and the body of the member's response reach the page.
//
// Threads: the event loop's thread only.

#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/client/cancellation.h"
#include "cmd/kvorumctl/client/options.h"
#include "net/http/client/client.h"
#include "net/tls/session/context.h"

namespace kvorum::ctl::console {

// Loads the TLS files of `options`.
StatusOr<std::shared_ptr<tls::Context>> NewClientTlsContext(const ClientOptions& options);

class HttpRelay {
 public:
  using Done = std::function<void(http::Reply)>;

  HttpRelay(const std::shared_ptr<http::IoLoop>& loop, const ClientOptions& options,
            std::shared_ptr<tls::Context> tls);

  // Sends the path and query of `request` to `endpoint`, and calls `done` once with the response
  // for the page. `cancellation` must live until then. REQUIRES: the path is a plain route.
  void Get(const std::string& endpoint, const http::Request& request, Cancellation* cancellation,
           const Done& done);

 private:
  StatusOr<http::Client::Call> CallOf(const Url& url, const http::Request& request) const;

  const std::shared_ptr<http::IoLoop> loop_;
  const Duration timeout_;
  const size_t max_response_bytes_;
  http::Client client_;
};

}  // namespace kvorum::ctl::console
