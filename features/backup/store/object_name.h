#pragma once
// Validates the names that callers pass to an ObjectStore, and the names that a target lists.

#include <string_view>

#include "base/status.h"

namespace kvorum::backup {

// Returns true if `component` consists of ASCII letters, digits, '-' and '.', and is not "", "." or
// "..". Listings omit all other names, such as lost+found.
bool IsNameComponent(std::string_view component);

// Returns InvalidArgument unless `name` consists of such components, separated by slashes.
Status CheckObjectName(std::string_view name);

}  // namespace kvorum::backup
