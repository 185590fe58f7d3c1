#pragma once
// The size limits of the messages that the proxy relays.

#include <cstddef>
#include <limits>

#include "cmd/kvorumctl/client/options.h"

namespace kvorum::ctl::console {

// Returns the limit of a JSON request, in which base64 enlarges keys and values by a third.
inline size_t MaxJsonRequestBytes(const ClientOptions& options) {
  return 2 * static_cast<size_t>(options.max_request_bytes);
}

// Returns the limit of a member's response. It is 64 MiB unless --max-recv-bytes is given, because
// the proxy holds many responses at a time, in two encodings.
inline int MaxResponseBytes(const ClientOptions& options) {
  const bool given = options.max_response_bytes < std::numeric_limits<int>::max();
  return given ? options.max_response_bytes : 64 << 20;
}

}  // namespace kvorum::ctl::console
