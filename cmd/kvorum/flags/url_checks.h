#pragma once
// Validates the hosts in the listen and advertise URL flags.

#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::flags {

// Checks listen URLs, whose hosts must be IP addresses or "localhost". Returns InvalidArgument with
// etcd's message.
Status CheckBindUrls(const std::vector<std::string>& urls);
// Checks advertised URLs, whose hosts must not be empty.
Status CheckHostUrls(const std::vector<std::string>& urls);

}  // namespace kvorum::flags
