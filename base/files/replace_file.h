#pragma once
// Replaces a small file atomically and durably.

#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum {

// Writes and syncs `temporary`, renames it to `path`, and syncs the directory that holds both.
// `temporary` defaults to "<path>.tmp". After an error or a power loss, `path` is either unchanged
// or complete, and `temporary` may remain.
Status ReplaceFile(Env& env, const std::string& path, std::string_view bytes,
                   std::string temporary = "");

}  // namespace kvorum
