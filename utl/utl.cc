#include "utl/utl.h"

#include "base/strings.h"
#include "utl/cli/command_line.h"
#include "utl/cli/complete.h"
#include "utl/cli/usage.h"
#include "utl/commands/commands.h"

namespace kvorum::utl {
namespace {

std::string FileName(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// Returns "etcdutl" if the program was invoked under that name, and "kvorumutl" otherwise.
std::string ProgramName(const std::vector<std::string>& words) {
  return !words.empty() && FileName(words[0]) == "etcdutl" ? "etcdutl" : "kvorumutl";
}

int EndWith(const Ending& ending, const CommandContext& context) {
  if (ending.code != 0) *context.err << "Error: " << ending.error << "\n";
  return ending.code;
}

// Reports a usage error as etcdutl does: the error, the usage text, and the error again.
int Misused(const CommandPath& path, const std::string& error, const CommandContext& context) {
  *context.err << "Error: " << error << "\n" << UsageText(path) << "\n";
  return EndWith({.code = kExitError, .error = error}, context);
}

int Execute(const Found& found, const CommandContext& context) {
  ParsedFlags parsed = ParseFlags(found.path, found.words);
  if (!parsed.error.empty()) return Misused(found.path, parsed.error, context);
  const Command& command = *found.path.back();
  if (parsed.values.Bool(kHelpCommand) || !command.run) {
    *context.out << UsageText(found.path);
    return 0;
  }
  const Invocation invocation{
      .path = found.path, .flags = std::move(parsed.values), .args = std::move(parsed.args)};
  if (const std::string error = CheckArguments(invocation); !error.empty()) {
    return Misused(found.path, error, context);
  }
  return EndWith(command.run(invocation, context), context);
}

}  // namespace

int Run(const std::vector<std::string>& words, const CommandContext& context) {
  const Command root = EtcdutlCommands(ProgramName(words));
  std::vector<std::string> rest(words.empty() ? words.begin() : words.begin() + 1, words.end());
  if (IsCompletionRequest(rest)) return Complete(root, rest, context);
  const Found found = FindCommand(root, rest);
  if (found.error.empty()) return Execute(found, context);
  *context.err << "Error: " << found.error << "\nRun '" << root.name << " --help' for usage.\n";
  return EndWith({.code = kExitError, .error = found.error}, context);
}

}  // namespace kvorum::utl
