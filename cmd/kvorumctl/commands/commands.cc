#include "cmd/kvorumctl/commands/commands.h"

#include <string>
#include <utility>

#include "base/build_info.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/program.h"
#include "cmd/kvorumctl/client/environment.h"
#include "cmd/kvorumctl/client/options.h"
#include "cmd/kvorumctl/commands/bug_report_command.h"
#include "cmd/kvorumctl/commands/console_command.h"
#include "cmd/kvorumctl/commands/drain_command.h"
#include "cmd/kvorumctl/commands/history_command.h"
#include "cmd/kvorumctl/commands/may_stop_command.h"
#include "cmd/kvorumctl/commands/online_command.h"
#include "cmd/kvorumctl/commands/restore_keys_command.h"
#include "cmd/kvorumctl/commands/status_command.h"
#include "cmd/kvorumctl/commands/top_command.h"
#include "cmd/kvorumctl/commands/usage_command.h"

namespace kvorum::ctl {
namespace {

cli::Ending PrintVersion(const cli::Invocation&, const cli::CommandContext& context) {
  *context.out << "kvorumctl version: " << kKvorumVersion << "\n"
               << "Git SHA: " << kKvorumCommit << "\n";
  return {};
}

cli::Ending RunOnline(OnlineCommand command, const Host& host, const cli::Invocation& invocation,
                      const cli::CommandContext& context) {
  const StatusOr<cli::FlagValues> flags =
      ApplyEnvironment(invocation, host.environment, *context.err);
  if (!flags.ok()) return cli::ErrorEnding(flags.status());
  // "simple" is etcdctl's default, so ETCDCTL_WRITE_OUT may well have that value.
  const std::string& format = flags->Text("write-out");
  if (format != "table" && format != "json" && format != "simple") {
    return {.code = cli::kExitBadFeature, .error = "unsupported output format"};
  }
  ClientOptions options;
  if (cli::Ending ending = ReadClientOptions(*flags, host, *context.err, &options);
      ending.code != 0) {
    return ending;
  }
  Client client(std::move(options));
  return command({.invocation = invocation,
                  .context = context,
                  .host = host,
                  .client = client,
                  .format = format == "json" ? OutputFormat::kJson : OutputFormat::kTable});
}

// Returns the cli::Command::run of `command`.
auto Online(OnlineCommand command, const Host& host) {
  return [command, &host](const cli::Invocation& invocation, const cli::CommandContext& context) {
    cli::Ending ending = RunOnline(command, host, invocation, context);
    ending.error = cli::Printable(ending.error);  // It may quote a server.
    return ending;
  };
}

}  // namespace

cli::Command KvorumctlCommands(const Host& host) {
  cli::Command root{.name = "kvorumctl", .use = "kvorumctl", .persistent_flags = ConnectionFlags()};
  root.persistent_flags.push_back({.name = "write-out",
                                   .shorthand = "w",
                                   .initial = "table",
                                   .help = "output format (json, table)",
                                   .choices = {"json", "table"}});
  root.commands = {
      {.name = "bug-report",
       .use = "bug-report [file]",
       .summary =
           "Writes an archive of each member's status, settings and metrics, without secrets",
       .examples = {"", "report.tar.gz"},
       .run = Online(RunBugReport, host)},
      {.name = "console",
       .use = "console",
       .summary = "Serves the web console on a loopback port, and prints a one-time link to it",
       .examples = {"--listen 127.0.0.1:8080"},
       .flags = ConsoleFlags(),
       .exact_args = 0,
       .run = Online(RunConsole, host)},
      {.name = "drain",
       .use = "drain <member name or ID>",
       .summary = "Lets a spare take the place of a member, and then removes that member",
       .examples = {"m2 --timeout 30m"},
       .flags = DrainFlags(),
       .exact_args = 1,
       .run = Online(RunDrain, host)},
      {.name = "history",
       .use = "history [key] [--prefix]",
       .summary =
           "Shows the changes of a key or a prefix, with times and users from the audit logs",
       .examples = {"/app/config", "/app/ --prefix --since 2h --by-user alice"},
       .flags = HistoryFlags(),
       .run = Online(RunHistory, host)},
      {.name = "may-stop",
       .use = "may-stop <member name, ID or host>",
       .summary = "Waits until a member may stop without a risk to the quorum",
       .examples = {"m2", "10.0.0.2 --timeout 30m"},
       .flags = MayStopFlags(),
       .exact_args = 1,
       .run = Online(RunMayStop, host)},
      {.name = "restore-keys",
       .use = "restore-keys [key] [--prefix | --kubernetes-namespace <name>] "
              "(--deleted-at <revision> | --from-revision <revision> | --from-snapshot <file>)",
       .summary = "Undoes a delete, or puts a key or a prefix back from a revision or a snapshot",
       .examples = {"--deleted-at 1042", "/app/ --prefix --from-snapshot backup.db --dry-run"},
       .flags = RestoreKeysFlags(),
       .run = Online(RunRestoreKeys, host)},
      {.name = "status",
       .use = "status",
       .summary = "Shows all members of the cluster, and each problem with its remedy",
       .examples = {"", "--endpoints https://10.0.0.1:2379 --cacert ca.pem -w json"},
       .exact_args = 0,
       .run = Online(RunStatus, host)},
      {.name = "top",
       .use = "top [prefix]",
       .summary = "Shows live request rates by prefix and by client, and the slowest watchers",
       .examples = {"", "/app/ --sort-by writes --once"},
       .flags = TopFlags(),
       .run = Online(RunTop, host)},
      {.name = "usage",
       .use = "usage [prefix]",
       .summary = "Shows which prefixes and keys fill the database",
       .examples = {"/registry/ --depth 2"},
       .flags = UsageFlags(),
       .run = Online(RunUsage, host)},
      {.name = "version",
       .use = "version",
       .summary = "Prints the version of kvorumctl",
       .examples = {""},
       .run = PrintVersion},
  };
  for (const char* const name :
       {"alarm",    "auth", "compaction", "defrag", "del",         "downgrade", "elect",
        "endpoint", "get",  "lease",      "lock",   "make-mirror", "member",    "move-leader",
        "put",      "role", "snapshot",   "txn",    "user",        "watch"}) {
    root.other_programs[name] = "etcdctl";
  }
  for (const char* const name : {"backup", "check", "export", "hashkv", "migrate",
                                 "recover-from-backup", "recover-quorum"}) {
    root.other_programs[name] = "kvorumutl";
  }
  cli::AddStandardCommands(&root);
  return root;
}

}  // namespace kvorum::ctl
