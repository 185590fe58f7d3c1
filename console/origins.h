#pragma once
// Derives the origins of a Content-Security-Policy from URLs that members advertise.

#include <cstddef>
#include <string>
#include <vector>

namespace kvorum::console {

// Bounds the size of the policy's header.
inline constexpr size_t kMaxOrigins = 32;

// Returns the distinct origins of `urls` in order, as a browser writes them. It skips a URL unless
// it has the form http[s]://HOST[:PORT][/], where HOST is a DNS name or an IPv4 address. Other text
// could change the policy, whose syntax cannot express an IPv6 address either.
std::vector<std::string> OriginsOf(const std::vector<std::string>& urls);

}  // namespace kvorum::console
