#pragma once
// Finds the `kvorumctl restore-keys` commands that undo the listed deletes.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/kvorumctl/history/join.h"

namespace kvorum::ctl::history {

// Sets `history->undos`, and `history->has_compacted_deletes`. `flags` are the words with which the
// commands reach the cluster. Reads `source` to find out which revisions are compacted.
void AddUndoCommands(KeySource& source, const std::vector<std::string>& flags, History* history);

// Returns `word` as printable text that a shell reads as that one word. Control characters and
// invalid UTF-8 need the $'...' of bash, zsh and ksh. REQUIRES: `word` has no zero byte.
std::string ShellWord(std::string_view word);

}  // namespace kvorum::ctl::history
