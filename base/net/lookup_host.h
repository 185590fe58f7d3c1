#pragma once
// Resolves host names with the system's resolver, which uses DNS and /etc/hosts.

#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum {

// Returns all addresses of `host` as text. An IP address resolves to itself. Blocks until the
// resolver responds, and returns Unavailable if it finds no address.
StatusOr<std::vector<std::string>> LookUpHost(const std::string& host);

// Returns the addresses that /etc/hosts lists for a name with a trailing dot, and none for other
// hosts. Go's resolver finds such names in that file, but the C library does not.
std::vector<std::string> LookUpAbsoluteNameInHostsFile(const std::string& host);

}  // namespace kvorum
