#include "cmd/kvorumutl/commands/recover_command.h"

#include <signal.h>
#include <unistd.h>

#include <utility>

#include "base/go/escape_controls.h"
#include "base/url_credentials.h"
#include "cmd/cli/confirm.h"
#include "cmd/kvorumutl/commands/interrupt_watcher.h"
#include "features/backup/options.h"
#include "server/datadir/local_request.h"
#include "server/datadir/recovery_evidence.h"

namespace kvorum::utl {
namespace {

// The server's text includes names and errors from other hosts.
std::string SafeServerText(std::string_view text) {
  return EscapeControls(MaskUrlCredentials(text), "\n");
}

bool WasInterrupted() { return InterruptWatcher::received() != 0; }

cli::Ending RunInServer(const cli::Invocation& invocation, const cli::CommandContext& context) {
  const cli::FlagValues& flags = invocation.flags;
  // A bump always compacts, so either flag can disable both.
  const bool bumps = flags.Bool("mark-compacted") && flags.Uint("bump-revision") > 0;
  if (flags.changed("mark-compacted") && flags.changed("bump-revision") &&
      flags.Bool("mark-compacted") != (flags.Uint("bump-revision") > 0)) {
    return {cli::kExitError, "--mark-compacted must be true with a bump, and false without one"};
  }
  server::LocalCommand command{.name = invocation.path.back()->name};
  for (const cli::FlagSpec& flag : invocation.path.back()->flags) {
    std::string& text = command.flags[flag.name] = flags.Text(flag.name);
    // The server reads only decimal numbers, "true" and "false".
    if (flag.kind == cli::FlagKind::kBool) text = flags.Bool(flag.name) ? "true" : "false";
    if (flag.kind == cli::FlagKind::kUint) text = std::to_string(flags.Uint(flag.name));
    if (flag.kind == cli::FlagKind::kInt) text = std::to_string(flags.Int(flag.name));
  }
  if (!bumps) command.flags["bump-revision"] = "0";
  const auto print = [&](const std::string& line) {
    *context.out << SafeServerText(line) << "\n" << std::flush;
  };
  const auto confirm = [&](const std::string& question) {
    print(bumps ? "The revision will be bumped, and all earlier revisions compacted."
                : "The revision will NOT be bumped, so the revisions of lost writes are used "
                  "again. Restart every client that watches or caches keys.");
    const bool yes = flags.Bool("yes");
    if (!yes && context.err_is_terminal && isatty(STDIN_FILENO) != 0) {
      return cli::ConfirmUnlessInterrupted(SafeServerText(question), WasInterrupted);
    }
    print(question + (yes ? " Confirmed by --yes." : " Without a terminal, confirm with --yes."));
    return yes;
  };
  const Duration timeout = flags.Time("timeout");
  signal(SIGPIPE, SIG_IGN);  // A reader that has exited, such as `grep -q`, cancels nothing.
  const InterruptWatcher interrupts([] {});
  const Status result =
      server::SendLocalRequest(JoinPath(flags.Text("data-dir"), "member"), command,
                               {.print = print, .confirm = confirm, .interrupted = WasInterrupted},
                               timeout > Duration::zero() ? timeout : std::chrono::hours(24));
  if (result.ok()) return {};
  std::string error = SafeServerText(std::string(result.message()));
  if (absl::IsUnavailable(result) && command.name == "recover-from-backup") {
    error += ". This command requires a server with --auto-join; without it, see docs/restore.md";
  }
  return {WasInterrupted() ? kExitSignalBase + InterruptWatcher::received() : cli::kExitError,
          error};
}

}  // namespace

cli::Command RecoveryCommand(const std::string& name, const std::string& summary,
                             std::vector<cli::FlagSpec> flags) {
  const auto toggle = [&flags](const char* flag, const char* help) {
    flags.push_back({.name = flag, .kind = cli::FlagKind::kBool, .initial = "false", .help = help});
  };
  flags.push_back({.name = "data-dir",
                   .help = "Data directory of the server that runs on this host",
                   .required = true,
                   .directory = true});
  flags.push_back({.name = "bump-revision",
                   .kind = cli::FlagKind::kUint,
                   .initial = std::to_string(backup::kDefaultRevisionBump),
                   .help = "How much to increase the latest revision; with 0, the revisions of "
                           "lost writes are used again"});
  flags.push_back({.name = "mark-compacted",
                   .kind = cli::FlagKind::kBool,
                   .initial = "true",
                   .help = "Compact at the bumped revision; false also disables the bump"});
  toggle(server::kDiscardFlag,
         "Recover in spite of a newer backup, a failed TLS handshake or a quarantine");
  toggle("yes", "Confirm that the unreachable members are gone; required without a terminal");
  return {.name = name,
          .use = name + " --data-dir DIR",
          .summary = summary,
          .examples = {"--data-dir /var/lib/kvorum/data"},
          .flags = std::move(flags),
          .exact_args = 0,
          .run = RunInServer};
}

}  // namespace kvorum::utl
