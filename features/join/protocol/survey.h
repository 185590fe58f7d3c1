#pragma once
// Survey: sends one request to several peer URLs at once and collects the responses.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "features/join/protocol/join_port.h"
#include "features/join/protocol/messages.h"
#include "server/config.h"

namespace kvorum::join {

using Responses = std::map<std::string, StatusOr<Response>>;  // By URL.
// The IP addresses of the URLs whose host names have several.
using Addresses = std::map<std::string, std::vector<std::string>>;

// Calls `done` once, on any thread, when every URL has responded or `timeout` has passed. A URL in
// `addresses` is surveyed at each of them, and yields the response that says most about a cluster.
// If `by_address` is not null, it receives each of those responses before `done` is called.
void Survey(JoinPort& port, const std::set<std::string>& urls, const Request& request,
            Duration timeout, std::function<void(Responses)> done, const Addresses& addresses = {},
            Responses* by_address = nullptr);

// The unit of all times in the protocol.
inline Duration ElectionTimeout(const server::Config& config) {
  return std::chrono::milliseconds(config.election_timeout_ms);
}
// Returns the timeout of a request for a peer's state, which allows for a TLS handshake.
inline Duration SurveyTimeout(const server::Config& config) {
  return std::chrono::seconds(1) + 2 * ElectionTimeout(config);
}
// Returns the longest time between two requests of a joiner: two surveys and a pause.
inline Duration MaxJoinerSilence(const server::Config& config) { return 3 * SurveyTimeout(config); }

// Returns the response of the first of `urls` that has responded, or null.
const Response* FirstResponse(const Responses& responses, const std::vector<std::string>& urls);

}  // namespace kvorum::join
