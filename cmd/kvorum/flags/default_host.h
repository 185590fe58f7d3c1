#pragma once

#include <string>
#include <vector>

namespace kvorum::flags {

// Returns the source IPv4 address of the default route, or an empty string if there is none. Sends
// no packet. etcd advertises this address if it listens on 0.0.0.0 and no advertised URL is set.
std::string DefaultRouteHost();

// Returns the first host in `urls` that is an IP address other than a loopback or the unspecified
// address, or an empty string if there is none. Host names are skipped.
std::string FirstRoutableHost(const std::vector<std::string>& urls);

}  // namespace kvorum::flags
