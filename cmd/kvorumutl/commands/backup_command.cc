#include "cmd/kvorumutl/commands/backup_command.h"

#include <absl/time/time.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "cmd/cli/output.h"
#include "cmd/cli/point_in_time.h"
#include "cmd/kvorumutl/commands/backup_drill.h"
#include "cmd/kvorumutl/commands/backup_list.h"
#include "cmd/kvorumutl/commands/backup_session.h"
#include "cmd/kvorumutl/commands/low_priority.h"
#include "cmd/kvorumutl/commands/restore_command.h"
#include "cmd/kvorumutl/database/backup_archive.h"
#include "cmd/kvorumutl/database/file_owner.h"
#include "features/backup/format/layout.h"
#include "features/backup/restore/reporting.h"
#include "features/backup/restore/verify.h"
#include "features/backup/store/store_url.h"

namespace kvorum::utl {
namespace {

// The result of a command, as a sentence for the simple format and as a report for the others.
class BackupResult {
 public:
  BackupResult(const std::string& timeline, const backup::Restored& point)
      : point_text_(StrCat("timeline ", timeline, " to revision ", point.revision.value(),
                           " (index ", point.index.value(), ", time ",
                           backup::TimestampText(point.time), ")")) {
    Add("timeline", "Timeline", timeline, /*quoted=*/true);
    Add("revision", "Revision", StrCat(point.revision.value()));
    Add("index", "Index", StrCat(point.index.value()));
    Add("time", "Time", backup::TimestampText(point.time), /*quoted=*/true);
  }

  // REQUIRES: `value` needs no escaping.
  void Add(const std::string& name, const std::string& field, const std::string& value,
           bool quoted = false) {
    const std::string literal = quoted ? StrCat("\"", value, "\"") : value;
    columns_.push_back({.title = name, .text = value, .field = field, .field_text = literal});
    StrAppend(&json_, json_.empty() ? "{\"" : ",\"", name, "\":", literal);
  }

  cli::Ending Print(std::string_view verb, std::string_view detail,
                    const cli::Invocation& invocation, const cli::CommandContext& context) const {
    const std::string& format = invocation.flags.Text("write-out");
    if (format != "simple") {
      return cli::Print({.columns = columns_, .json = json_ + "}"}, format, context);
    }
    *context.out << verb << " " << point_text_ << "\n" << detail << "\n";
    return {};
  }

 private:
  const std::string point_text_;
  std::vector<cli::Report::Column> columns_;
  std::string json_;
};

// Rejects a format before the long work.
cli::Ending CheckBackupFormat(const cli::Invocation& invocation) {
  const std::string& format = invocation.flags.Text("write-out");
  if (format != "protobuf") return cli::CheckFormat(format);
  return {.code = cli::kExitBadFeature, .error = "protobuf not supported as output format"};
}

StatusOr<backup::Verified> VerifyTimeline(BackupSession& session, const std::string& timeline,
                                          const cli::FlagValues& flags) {
  backup::RestoreRequest request = session.NewRequest();
  request.timeline = timeline;
  if (flags.Bool("record") || flags.Bool("low-priority")) {
    KeepDiskSpaceFree(session.temporary_dir(), &request);
  }
  StatusOr<backup::Verified> verified = backup::Verify(
      request, flags.Bool("all") ? backup::VerifyScope::kAll : backup::VerifyScope::kNewest);
  session.EndProgress();
  return verified;
}

// The members could not read root's records in a directory, and their user could not add to them.
StatusOr<std::unique_ptr<ScopedFileOwner>> AssumeOwnerOfRecords(const cli::Invocation& invocation,
                                                                Env& env) {
  const std::string& url = invocation.args[0];
  if (!invocation.flags.Bool("record") || !url.starts_with("file:")) return nullptr;
  ASSIGN_OR_RETURN(const std::string root, backup::ParseFileUrl(url));
  return ScopedFileOwner::Of(env, JoinPath(root, backup::kLayoutDirectory));
}

cli::Ending RunBackupVerify(const cli::Invocation& invocation, const cli::CommandContext& context) {
  if (cli::Ending bad = CheckBackupFormat(invocation); bad.code != 0) return bad;
  if (invocation.flags.Bool("low-priority")) LowerProcessPriority();
  const auto owner = AssumeOwnerOfRecords(invocation, *context.env);
  if (!owner.ok()) return cli::ErrorEnding(owner.status());
  BackupSession session(invocation, context);
  const auto verify = [&](const std::string& timeline) {
    return VerifyTimeline(session, timeline, invocation.flags);
  };
  const auto print = [&](const std::string& timeline, const backup::Verified& verified) {
    BackupResult result(timeline, verified.end);
    result.Add("bases", "Base snapshots", StrCat(verified.bases));
    result.Add("segments", "Segments", StrCat(verified.segments));
    result.Add("hashes", "Hashes", StrCat(verified.end.hashes_checked));
    const uint64_t points = verified.restore_points;
    if (points > 0) result.Add("restorePoints", "Restore points", StrCat(points));
    return result.Print(
        "Verified",
        StrCat("Base snapshots: ", verified.bases, ", segments: ", verified.segments,
               ", matching hashes: ", verified.end.hashes_checked,
               points > 0 ? StrCat(", restore points: ", points) : ""),
        invocation, context);
  };
  if (invocation.flags.Bool("record")) {
    return RunDrill(session, {.verify = verify, .print = print}, invocation, context);
  }
  if (const Status opened = session.Open(DefaultScratchDir(*context.env)); !opened.ok()) {
    return session.Failure(opened);
  }
  const StatusOr<backup::Verified> verified = verify(session.timeline());
  return verified.ok() ? print(session.timeline(), *verified) : session.Failure(verified.status());
}

StatusOr<backup::RestorePoint> RestorePointOf(const cli::FlagValues& flags, WallTime now) {
  if (flags.changed("to-revision")) {
    if (flags.changed("to-time")) {
      return absl::InvalidArgumentError("--to-revision and --to-time exclude each other");
    }
    const Revision revision(flags.Int("to-revision"));
    if (revision < Revision(1)) return absl::InvalidArgumentError("--to-revision must be positive");
    return backup::RestorePoint{.revision = revision};
  }
  if (!flags.changed("to-time")) return backup::RestorePoint{};
  ASSIGN_OR_RETURN(const absl::Time time,
                   cli::ParsePointInTime("to-time", flags.Text("to-time"), absl::FromChrono(now),
                                         cli::UserTimeZone()));
  return backup::RestorePoint{
      .time = backup::Timestamp(std::chrono::milliseconds(absl::ToUnixMillis(time)))};
}

// Returns the options of the data directory to write, or nullopt for --output.
StatusOr<std::optional<RestoreOptions>> DataDirOptionsOf(const cli::FlagValues& flags) {
  const std::vector<cli::FlagSpec> specs = NewDataDirFlags();
  const auto given = std::ranges::find_if(
      specs, [&](const cli::FlagSpec& flag) { return flags.changed(flag.name); });
  if (flags.Text("output").empty()) {
    if (given == specs.end())
      return absl::InvalidArgumentError("--output or --data-dir is required");
    return NewDataDirOptions(flags);
  }
  if (flags.Text("output") == "-") {
    return absl::InvalidArgumentError("--output needs a file; standard output is not supported");
  }
  if (given == specs.end()) return std::nullopt;
  return absl::InvalidArgumentError(StrCat("--output and --", given->name, " exclude each other"));
}

StatusOr<backup::Restored> RestoreSnapshotFile(BackupSession& session,
                                               const backup::RestorePoint& point,
                                               const std::string& output,
                                               const cli::CommandContext& context) {
  CreatedPaths created(*context.env);
  RETURN_IF_ERROR(session.Open(ClosestExistingDir(*context.env, ParentDir(output))));
  RETURN_IF_ERROR(created.EnsureDir(ParentDir(output)));
  backup::RestoreRequest request = session.NewRequest();
  request.point = point;
  request.output = output;
  request.clear_alarms = true;
  StatusOr<backup::Restored> restored = backup::Restore(request);
  session.EndProgress();
  if (restored.ok()) created.Keep();
  return restored;
}

StatusOr<backup::Restored> RestoreDataDir(BackupSession& session, const backup::RestorePoint& point,
                                          RestoreOptions options,
                                          const cli::CommandContext& context) {
  RETURN_IF_ERROR(CheckRestoreOptions(options, context));
  // The target volume is the one place that must be writable and large enough anyway.
  RETURN_IF_ERROR(session.Open(ClosestExistingDir(*context.env, options.data_dir)));
  options.ignored_entry = session.temporary_name();
  options.snapshot = session.timeline();
  options.clear_alarms = true;
  backup::RestoreRequest request = session.NewRequest();
  request.point = point;
  options.backend = request.backend_output = request.work_dir + "-backend";
  StatusOr<backup::Restored> restored;
  const auto replay = [&](std::function<Status(const mvcc::Store&)> use) {
    request.on_restored = [&](const mvcc::Store& store) {
      session.EndProgress();
      return use(store);
    };
    restored = backup::Restore(request);
    session.EndProgress();
    return restored.status();
  };
  const auto show_progress = [&](uint64_t done, uint64_t total) {
    Status shown = backup::ReportProgress(
        request, {.phase = backup::RestoreProgress::Phase::kExport, .done = done, .total = total});
    if (done == total) session.EndProgress();  // Log lines follow.
    return shown;
  };
  RETURN_IF_ERROR(RestoreFromStore(options, replay, context, show_progress));
  return restored;
}

cli::Ending RunBackupRestore(const cli::Invocation& invocation,
                             const cli::CommandContext& context) {
  if (cli::Ending bad = CheckBackupFormat(invocation); bad.code != 0) return bad;
  const StatusOr<backup::RestorePoint> point =
      RestorePointOf(invocation.flags, context.clock->WallNow());
  if (!point.ok()) return cli::ErrorEnding(point.status(), cli::kExitBadArgs);
  const StatusOr<std::optional<RestoreOptions>> parsed = DataDirOptionsOf(invocation.flags);
  if (!parsed.ok()) return cli::ErrorEnding(parsed.status(), cli::kExitBadArgs);
  const std::optional<RestoreOptions>& directory = *parsed;
  const std::string& output = invocation.flags.Text("output");

  BackupSession session(invocation, context);
  const StatusOr<backup::Restored> restored =
      directory ? RestoreDataDir(session, *point, *directory, context)
                : RestoreSnapshotFile(session, *point, output, context);
  if (!restored.ok()) return session.Failure(restored.status());
  return BackupResult(session.timeline(), *restored)
      .Print("Restored",
             directory ? "Data directory written to " + directory->data_dir
                       : "Snapshot saved at " + output,
             invocation, context);
}

cli::Ending RunBackupKeyIds(const cli::Invocation& invocation, const cli::CommandContext& context) {
  if (invocation.flags.Text("write-out") != "simple") {
    return {.code = cli::kExitBadFeature, .error = "unsupported output format"};
  }
  BackupSession session(invocation, context);
  if (const Status loaded = session.LoadKeys(); !loaded.ok()) return cli::ErrorEnding(loaded);
  if (session.keys().keys.empty()) {
    return {.code = cli::kExitBadArgs, .error = "--key-file is required"};
  }
  for (const backup::Key& key : session.keys().keys) *context.out << key.id << "\n";
  return {};
}

cli::Command BackupKeyIdsCommand() {
  return {.name = "key-ids",
          .use = "key-ids --key-file <filename>",
          .summary = "Prints the ID of each key in a key file, in the file's order",
          .examples = {"--key-file backup.key"},
          .flags = {{.name = "backup-key-file", .help = "Alias of --key-file"},
                    {.name = "key-file", .help = "File with the keys of an encrypted backup"}},
          .exact_args = 0,
          .run = RunBackupKeyIds};
}

cli::FlagSpec WorkDirFlag(std::string_view default_text) {
  return {
      .name = "work-dir",
      .help = StrCat("Directory for temporary files of about twice the database size (default: ",
                     default_text, ")"),
      .directory = true};
}

cli::Command BackupVerifyCommand() {
  return {
      .name = "verify",
      .use = "verify <url>",
      .summary = "Restores a continuous backup temporarily and compares its recorded hashes",
      .examples = {"s3://backups/prod --key-file backup.key"},
      .flags = {{.name = "all",
                 .kind = cli::FlagKind::kBool,
                 .initial = "false",
                 .help =
                     "Verify the whole timeline with its restore points, not only the newest base "
                     "snapshot and the segments after it"},
                {.name = "low-priority",
                 .kind = cli::FlagKind::kBool,
                 .initial = "false",
                 .help =
                     "Yield CPU, disk I/O and memory to other processes, and never fill the disk"},
                {.name = "record",
                 .kind = cli::FlagKind::kBool,
                 .initial = "false",
                 .help = "Store the result in the backup, from where the members report it; "
                         "verifies the timelines in use unless --timeline is given"},
                WorkDirFlag("$TMPDIR or /var/tmp")},
      .exact_args = 1,
      .run = RunBackupVerify};
}

cli::Command BackupRestoreCommand() {
  std::vector<cli::FlagSpec> flags = NewDataDirFlags();
  flags.push_back(
      {.name = "output", .help = "Snapshot file to create instead of a data directory"});
  flags.push_back(
      {.name = "to-revision",
       .kind = cli::FlagKind::kInt,
       .initial = "0",
       .help = "Stop right after the write that created this revision (default: latest)"});
  flags.push_back(
      {.name = "to-time",
       .help = "Restore the state at this time, such as 09:00, 2h or 2026-01-31T14:05:00Z"});
  flags.push_back(WorkDirFlag("on the volume of the output"));
  return {.name = "restore",
          .use = "restore <url> {--output <filename> | --data-dir <output dir>}",
          .summary = "Restores a point of a continuous backup to a snapshot file or data directory",
          .examples = {"s3://backups/prod --to-time 15m --output restored.db",
                       "s3://backups/prod --to-revision 1041 --data-dir restored"},
          .flags = std::move(flags),
          .exact_args = 1,
          .run = RunBackupRestore};
}

// Adds the flags that all subcommands accept. As persistent flags, they would be missing from the
// manual page.
cli::Command WithBackupFlags(cli::Command command) {
  command.flags.insert(
      command.flags.end(),
      {{.name = "allow-unencrypted",
        .kind = cli::FlagKind::kBool,
        .initial = "false",
        .help = "With a key file, also accept objects that are not encrypted"},
       {.name = "backup-key-file", .help = "Alias of --key-file"},
       {.name = "key-file", .help = "File with the keys of an encrypted backup; list ignores it"},
       {.name = "timeline",
        .help = "Timeline to use, or latest; verify and restore require it if there are several"},
       {.name = "use-proxy-environment",
        .kind = cli::FlagKind::kBool,
        .initial = "false",
        .help = "Connect to S3 and STS through the proxy in HTTPS_PROXY or HTTP_PROXY",
        .ignores_empty = true}});
  return command;
}

}  // namespace

cli::Command BackupCommand() {
  return {.name = "backup",
          .use = "backup <subcommand>",
          .summary = "Reads a continuous backup at file:///DIR or s3://BUCKET/PREFIX",
          .commands = {BackupKeyIdsCommand(), WithBackupFlags(BackupListCommand()),
                       WithBackupFlags(BackupRestoreCommand()),
                       WithBackupFlags(BackupVerifyCommand())}};
}

}  // namespace kvorum::utl
