#include "utl/commands/commands.h"

#include "base/build_info.h"
#include "cli/program.h"
#include "server/version.h"
#include "utl/commands/backup_command.h"
#include "utl/commands/check_command.h"
#include "utl/commands/defrag.h"
#include "utl/commands/export.h"
#include "utl/commands/hashkv.h"
#include "utl/commands/migrate.h"
#include "utl/commands/restore_command.h"
#include "utl/commands/status.h"
#include "utl/commands/usage_command.h"

namespace kvorum::utl {
namespace {

// Under this name, the tool has only etcdutl's commands.
constexpr std::string_view kOriginalName = "etcdutl";

cli::Ending PrintVersion(const cli::Invocation&, const cli::CommandContext& context) {
  const std::string version = server::kServerVersion;
  *context.out << "etcdutl version: " << version << "\n"
               << "API version: " << version.substr(0, version.rfind('.')) << "\n"
               << "kvorumutl version: " << kKvorumVersion << "\n"
               << "Git SHA: " << kKvorumCommit << "\n";
  return {};
}

std::vector<cli::FlagSpec> GlobalFlags() {
  return {{.name = "timeout",
           .kind = cli::FlagKind::kDuration,
           .initial = "10s",
           .help = "time to wait to obtain a file lock on db file, 0 to block indefinitely"},
          {.name = "write-out",
           .shorthand = "w",
           .initial = "simple",
           .help = "set the output format (fields, json, protobuf, simple, table)",
           .choices = {"fields", "json", "protobuf", "simple", "table"}}};
}

// `extended` adds `snapshot save` and the flags that etcdutl does not have, and makes a restore
// clear the alarms.
cli::Command SnapshotCommand(bool extended) {
  const cli::Command restore = RestoreCommand(/*clear_alarms=*/extended);
  return {.name = "snapshot",
          .use = "snapshot <subcommand>",
          .summary = "Manages etcd node snapshots",
          .commands =
              extended ? std::vector<cli::Command>{restore, SaveCommand(), StatusCommand(extended)}
                       : std::vector<cli::Command>{restore, StatusCommand(extended)}};
}

}  // namespace

cli::Command EtcdutlCommands(const std::string& name) {
  const bool extended = name != kOriginalName;
  cli::Command root{.name = name, .use = name, .persistent_flags = GlobalFlags()};
  root.commands = {
      DefragCommand(),
      HashKvCommand(),
      MigrateCommand(),
      SnapshotCommand(extended),
      {.name = "version",
       .use = "version",
       .summary = "Prints the version of etcdutl",
       .run = PrintVersion},
  };
  if (extended) {
    root.commands.push_back(BackupCommand());
    root.commands.push_back(CheckCommand());
    root.commands.push_back(ExportCommand());
    root.commands.push_back(UsageCommand());
  }
  cli::AddStandardCommands(&root);
  return root;
}

}  // namespace kvorum::utl
