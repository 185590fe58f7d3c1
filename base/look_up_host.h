#pragma once
// Addresses of a host by the system's resolver, which also knows /etc/hosts.

#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum {

// All of them, as text; the host itself, if it is one. Blocks for as long as the resolver takes.
// Unavailable if there are none now.
StatusOr<std::vector<std::string>> LookUpHost(const std::string& host);

// Returns the addresses that /etc/hosts lists for a name with a trailing dot, and none for other
// hosts. Go's resolver finds such names in that file, but the C library does not.
std::vector<std::string> LookUpAbsoluteNameInHostsFile(const std::string& host);

}  // namespace kvorum
