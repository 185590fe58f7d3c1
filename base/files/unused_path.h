#pragma once
// Chooses names for backup copies, which must never overwrite an earlier copy.

#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum {

// Returns the first of `path`, `path`-2, `path`-3, ... that does not exist, with `separator` in
// place of the dash. Returns an error if it cannot determine whether a path exists. The name is not
// reserved, so the caller must be the only writer of the directory.
StatusOr<std::string> UnusedPath(Env& env, const std::string& path, std::string_view separator);

}  // namespace kvorum
