#include "cmd/kvorumutl/commands/restore_command.h"

#include "cmd/kvorumutl/database/member_database.h"

namespace kvorum::utl {
namespace {

cli::Ending RunRestore(const cli::Invocation& invocation, const cli::CommandContext& context,
                       bool extended) {
  if (invocation.args.size() != 1) {
    return {.code = cli::kExitBadArgs, .error = "snapshot restore requires exactly one argument"};
  }
  StatusOr<RestoreOptions> options = NewDataDirOptions(invocation.flags);
  if (!options.ok()) return cli::ErrorEnding(options.status(), cli::kExitBadArgs);
  options->snapshot = invocation.args[0];
  options->clear_alarms = extended;
  options->warn_of_age = extended;
  options->warn_of_same_id = extended;
  options->skip_hash_check = invocation.flags.Bool("skip-hash-check");
  options->initial_memory_map_size = invocation.flags.Uint("initial-memory-map-size");
  const Status restored = Restore(*options, context);
  if (restored.ok()) return {};
  return cli::ErrorEnding(restored,
                          absl::IsFailedPrecondition(restored) ? cli::kExitPanic : cli::kExitError);
}

std::vector<cli::FlagSpec> RestoreFlags(bool extended) {
  std::vector<cli::FlagSpec> flags = NewDataDirFlags();
  flags.push_back(
      {.name = "initial-memory-map-size",
       .kind = cli::FlagKind::kUint,
       .initial = "10737418240",
       .help = "Initial memory map size of the database in bytes. It uses the default value "
               "if not defined or defined to 0",
       .is_size = extended});
  flags.push_back(
      {.name = "skip-hash-check",
       .kind = cli::FlagKind::kBool,
       .initial = "false",
       .help = "Ignore snapshot integrity hash value (required if copied from data directory)"});
  return flags;
}

}  // namespace

std::vector<cli::FlagSpec> NewDataDirFlags() {
  return {{.name = "bump-revision",
           .kind = cli::FlagKind::kUint,
           .initial = "0",
           .help = "How much to increase the latest revision after restore"},
          {.name = "data-dir", .help = "Path to the output data directory", .directory = true},
          {.name = "initial-advertise-peer-urls",
           .initial = "http://localhost:2380",
           .help = "List of this member's peer URLs to advertise to the rest of the cluster"},
          {.name = "initial-cluster",
           .initial = "default=http://localhost:2380",
           .help = "Initial cluster configuration for restore bootstrap"},
          {.name = "initial-cluster-token",
           .initial = "etcd-cluster",
           .help = "Initial cluster token for the etcd cluster during restore bootstrap"},
          {.name = "mark-compacted",
           .kind = cli::FlagKind::kBool,
           .initial = "false",
           .help = "Mark the latest revision after restore as the point of scheduled compaction "
                   "(required if --bump-revision > 0, disallowed otherwise)"},
          {.name = "name", .initial = "default", .help = "Human-readable name for this member"},
          WalDirFlag()};
}

StatusOr<RestoreOptions> NewDataDirOptions(const cli::FlagValues& flags) {
  RestoreOptions options;
  options.bump_revision = flags.Uint("bump-revision");
  if (flags.Bool("mark-compacted") != (options.bump_revision > 0)) {
    return absl::InvalidArgumentError("--mark-compacted required if --revision-bump > 0");
  }
  options.cluster = {.name = flags.Text("name"),
                     .initial_cluster = flags.Text("initial-cluster"),
                     .initial_cluster_token = flags.Text("initial-cluster-token"),
                     .initial_advertise_peer_urls = flags.Text("initial-advertise-peer-urls")};
  options.data_dir = flags.Text("data-dir");
  if (options.data_dir.empty()) options.data_dir = options.cluster.name + ".etcd";
  options.wal_dir = MemberPaths(options.data_dir, flags.Text("wal-dir")).wal;
  return options;
}

cli::Command RestoreCommand(bool extended) {
  return {.name = "restore",
          .use = "restore <filename> --data-dir {output dir} [options]",
          .summary = "Restores an etcd member snapshot to an etcd directory",
          .examples = {"backup.db --data-dir /var/lib/kvorum/data"},
          .flags = RestoreFlags(extended),
          .run = [extended](const cli::Invocation& invocation, const cli::CommandContext& context) {
            return RunRestore(invocation, context, extended);
          }};
}

}  // namespace kvorum::utl
