#pragma once
// Shell blocks in Markdown pages must stop at their first error, also when they are pasted into an
// interactive shell, and must not close that shell.

#include "tests/tidy/code_view.h"

namespace kvorum::tidy {

// A block may start with assignments, `export` and `unset`, which cannot fail. The rest must be
//  - one pipeline, or several joined by &&; or
//  - a subshell that starts with the line "( set -euo pipefail" and ends with the line ")". It must
//    not contain &&, because `set -e` ignores a failure to the left of that operator.
Findings CheckCommandBlocks(const SourceFile& page);

}  // namespace kvorum::tidy
