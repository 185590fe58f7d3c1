#pragma once
// Identifies this build of kvorum. cmake/build_info.cmake generates the definitions, so a new
// version or commit recompiles only that one file.

namespace kvorum {

// The release number, such as "1.2.3".
extern const char kKvorumVersion[];
// The abbreviated commit hash, followed by "-dirty" if tracked files were modified. It is "unknown"
// if the source tree is neither a git checkout nor the output of `git archive`.
extern const char kKvorumCommit[];

}  // namespace kvorum
