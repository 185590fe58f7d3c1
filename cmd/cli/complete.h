#pragma once
// Shell completion. The shell scripts are short wrappers that query the program through cobra's
// hidden `__complete` command:
//
//   $ etcdutl __complete snapshot ''
//   restore<TAB>Restores an etcd member snapshot to an etcd directory
//   status<TAB>Gets backend snapshot status of a given file
//   :4
//
// The last line is a bit mask of Directive values, which tells the shell what else to complete.
// Because the protocol is cobra's, the scripts that etcdutl generates work with this program too.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::cli {

enum Directive : int {
  kCompleteFiles = 0,
  kCompleteNothingElse = 4,
  kCompleteDirectories = 16,
};

// Returns true if `words`, which exclude the program's name, invoke the completion command.
bool IsCompletionRequest(const std::vector<std::string>& words);
// Prints the completions of the last word, and returns the exit code.
int Complete(const Command& root, const std::vector<std::string>& words,
             const CommandContext& context);

// Returns the completion script for `shell`, which must be bash, zsh, fish or powershell.
std::string CompletionScript(std::string_view shell, std::string_view program);

}  // namespace kvorum::cli
