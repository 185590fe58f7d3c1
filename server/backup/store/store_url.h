#pragma once
// Parses backup URLs. Errors never quote the URL or a parameter's value, which may hold a secret
// that was put there by mistake.

#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::server::backup {

// Returns the value of an environment variable, or "" if it is not set.
using GetVariable = std::function<std::string(const char* name)>;

// Returns the directory of file:///DIR, without a trailing slash.
StatusOr<std::string> ParseFileUrl(std::string_view url);

}  // namespace kvorum::server::backup
