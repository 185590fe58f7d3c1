#pragma once
// Creates directories that survive a power cut.

#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum {

// Returns "a/b" for "a/b/c" and "a/b/c/", "." for "a", and "/" for "/".
std::string ParentDir(const std::string& path);

// Creates `dir` and any missing ancestors, and syncs the parent of each new directory.
Status CreateDurableDirs(Env& env, const std::string& dir);

}  // namespace kvorum
