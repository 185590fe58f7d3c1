#pragma once
// Parses a command line into a command, its flags and its arguments.
//
// The rules, messages and order of errors are those of cobra and pflag. Flags may appear anywhere
// before "--". The forms "--x v", "--x=v", "-w v", "-wv" and "-w=v" are equivalent, but a boolean
// flag does not consume the next word. A command may be abbreviated to any unique prefix.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::cli {

// The selected command, and the remaining words of the command line.
struct Found {
  CommandPath path;
  std::vector<std::string> words;
  std::string error;  // Set if path.back() has no such subcommand.
};
Found FindCommand(const Command& root, const std::vector<std::string>& words);

struct ParsedFlags {
  FlagValues values;
  std::vector<std::string> args;
  std::vector<std::string> warnings;  // About values that are valid but probably not meant.
  std::string error;                  // Set if parsing stopped at an error.
};
ParsedFlags ParseFlags(const CommandPath& path, const std::vector<std::string>& words);

// Checks the number and values of the arguments, and that all required flags are set. Returns an
// error message, or an empty string on success.
std::string CheckArguments(const Invocation& invocation);

}  // namespace kvorum::cli
