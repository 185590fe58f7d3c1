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

// Returns `word` as printable text that a shell reads as that one word. Control characters and
// invalid UTF-8 need the $'...' of bash, zsh and ksh. REQUIRES: `word` has no zero byte.
std::string ShellWord(std::string_view word);

}  // namespace kvorum::ctl::history
