#pragma once
// Finds the `kvorumctl restore-keys` commands that undo the listed deletes.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/kvorumctl/history/join.h"

namespace kvorum::ctl::history {

// Sets `history->undos` and the fields after it. `flags` are the words with which the commands
// reach the cluster. Reads `source` to find out which revisions are compacted, and `all_keys` to
// find out whether the user may undo a whole delete.
void AddUndoCommands(KeySource& source, KeySource& all_keys, std::vector<std::string> flags,
                     History* history);

}  // namespace kvorum::ctl::history
