#include "utl/commands/commands.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/build_info.h"
#include "base/strings.h"
#include "server/version.h"
#include "utl/cli/command_line.h"
#include "utl/cli/complete.h"
#include "utl/cli/usage.h"
#include "utl/commands/check_command.h"
#include "utl/commands/defrag.h"
#include "utl/commands/export.h"
#include "utl/commands/hashkv.h"
#include "utl/commands/migrate.h"
#include "utl/commands/restore_command.h"
#include "utl/commands/status.h"

namespace kvorum::utl {
namespace {

// Under this name, the tool has only etcdutl's commands.
constexpr std::string_view kOriginalName = "etcdutl";

Ending PrintVersion(const Invocation&, const CommandContext& context) {
  const std::string version = server::kServerVersion;
  *context.out << "etcdutl version: " << version << "\n"
               << "API version: " << version.substr(0, version.rfind('.')) << "\n"
               << "kvorumutl version: " << kKvorumVersion << "\n"
               << "Git SHA: " << kKvorumCommit << "\n";
  return {};
}

Ending PrintHelp(const Invocation& invocation, const CommandContext& context) {
  const Command& root = *invocation.path.front();
  const Found found = FindCommand(root, invocation.args);
  if (found.error.empty()) {
    *context.out << UsageText(found.path);
  } else {
    *context.err << "Unknown help topic [`" << absl::StrJoin(invocation.args, "` `") << "`]\n"
                 << UsageText({&root}, /*without_help=*/true);
  }
  return {};
}

Ending PrintCompletion(const Invocation& invocation, const CommandContext& context) {
  *context.out << CompletionScript(invocation.args[0], invocation.path.front()->name);
  return {};
}

void AddHelpFlag(Command* command) {
  command->flags.push_back({.name = std::string(kHelpCommand),
                            .shorthand = "h",
                            .kind = FlagKind::kBool,
                            .initial = "false",
                            .help = "help for " + command->name});
  for (Command& child : command->commands) AddHelpFlag(&child);
}

std::vector<FlagSpec> GlobalFlags() {
  return {{.name = "timeout",
           .kind = FlagKind::kDuration,
           .initial = "10s",
           .help = "time to wait to obtain a file lock on db file, 0 to block indefinitely"},
          {.name = "write-out",
           .shorthand = "w",
           .initial = "simple",
           .help = "set the output format (fields, json, protobuf, simple, table)",
           .choices = {"fields", "json", "protobuf", "simple", "table"}}};
}

Command CompletionCommand() {
  return {.name = "completion",
          .use = "completion [bash|zsh|fish|powershell]",
          .summary = "Generate completion script",
          .flags_in_use = false,
          .valid_args = {"bash", "zsh", "fish", "powershell"},
          .exact_args = 1,
          .run = PrintCompletion};
}

// `extended` adds `snapshot save` and the flags that etcdutl does not have.
Command SnapshotCommand(bool extended) {
  return {.name = "snapshot",
          .use = "snapshot <subcommand>",
          .summary = "Manages etcd node snapshots",
          .commands = extended ? std::vector<Command>{RestoreCommand(), SaveCommand(),
                                                      StatusCommand(extended)}
                               : std::vector<Command>{RestoreCommand(), StatusCommand(extended)}};
}

}  // namespace

Ending ErrorEnding(const Status& status, int code) {
  return {.code = code, .error = std::string(ToStd(status.message()))};
}

Command EtcdutlCommands(const std::string& name) {
  const bool extended = name != kOriginalName;
  Command root{.name = name, .use = name, .persistent_flags = GlobalFlags()};
  root.commands = {
      CompletionCommand(),
      DefragCommand(),
      HashKvCommand(),
      {.name = std::string(kHelpCommand),
       .use = "help [command]",
       .summary = "Help about any command",
       .run = PrintHelp},
      MigrateCommand(),
      SnapshotCommand(extended),
      {.name = "version",
       .use = "version",
       .summary = "Prints the version of etcdutl",
       .run = PrintVersion},
  };
  if (extended) {
    root.commands.push_back(CheckCommand());
    root.commands.push_back(ExportCommand());
    std::ranges::sort(root.commands, {}, &Command::name);
  }
  AddHelpFlag(&root);
  return root;
}

}  // namespace kvorum::utl
