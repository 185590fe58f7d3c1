#pragma once
// Site serves the web console's routes, independently of the transport. A member (--enable-console)
// and `kvorumctl console` both use it.
//
//   GET /ui/ and its files   The application in console/web/, which the build embeds.
//   GET /ui/config           The kind of host, its version, and the origins that the page may call.
//   POST /ui/diagnose        The report of `kvorumctl status -w json` for the members' responses in
//                            the request (diagnose_request.h). It reads no state of the host.
//
// No route requires a login or has privileges: the page calls the public API as its user. Every
// response has the headers of SecurityHeaders. The host must not add a cookie, adds CORS headers
// only on kDiagnosePath, and checks the Host header itself.
//
// Threads: all functions are thread-safe.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "server/http/message.h"

namespace kvorum::console {

inline constexpr std::string_view kPathPrefix = "/ui/";
inline constexpr std::string_view kDiagnosePath = "/ui/diagnose";
// The limit of a request body. A host stops reading beyond it, and Handle responds with 413.
inline constexpr size_t kMaxBodyBytes = 256 << 10;

// Returns FailedPrecondition, with a message for the user, if this build lacks the console's files.
Status CheckAvailable();

// Returns the headers for a response of the host's own, such as /ui/session. They include a
// Content-Security-Policy that allows only the page's origin, and no Cache-Control.
server::http::Headers SecurityHeaders();

// Returns true if Handle uses the request's body. Such a request can take milliseconds of CPU time,
// and all others take microseconds.
bool NeedsBody(const server::http::Request& request);

enum class Host { kMember, kProxy };

class Site {
 public:
  // `clock` must outlive this object.
  explicit Site(Host host, const Clock* clock = &SystemClock()) : host_(host), clock_(clock) {}

  // Returns the response to any request: "/ui" redirects, and an unknown path gives 404. The page
  // may call the origins of `member_urls` besides its own. These URLs are untrusted, and those that
  // are not plain http or https URLs are ignored. As for any Reply, the transport omits the body of
  // the response to HEAD.
  server::http::Reply Handle(const server::http::Request& request, std::string_view body = {},
                             const std::vector<std::string>& member_urls = {}) const;

 private:
  const Host host_;
  const Clock* const clock_;
};

}  // namespace kvorum::console
