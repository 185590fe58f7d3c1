#include "cmd/kvorumutl/commands/export.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/files/durable_dirs.h"
#include "base/go/shell_word.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/export_source.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "cmd/kvorumutl/database/rebased_log.h"
#include "cmd/kvorumutl/database/salvage.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/store/store.h"
#include "server/takeover/copy_log.h"
#include "server/takeover/stale_copy.h"
#include "wal/segment.h"

namespace kvorum::utl {
namespace {

// Marks unfinished output. The name is distinctive because the next run removes such a leftover.
constexpr std::string_view kPartSuffix = ".kvorumutl-part";

// Writes the store as a bbolt file and syncs it. `with_sum` appends the SHA-256 hash that a
// snapshot ends with.
Status WriteDatabase(const mvcc::Store& store, const std::string& path, bool with_sum,
                     const cli::CommandContext& context) {
  mvcc::boltfile::DatabaseExport database(store.NewTwoPassIterator());
  RETURN_IF_ERROR(database.PlanAll());
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, context.env->Open(path, OpenMode::kCreateNew));
  cli::Progress progress(context, "writing " + path, database.bytes());
  Sha256 sum;
  RETURN_IF_ERROR(database.WriteTo(*file, [&](std::string_view chunk) {
    if (with_sum) sum.Update(chunk);
    progress.Add(chunk.size());
  }));
  if (with_sum) RETURN_IF_ERROR(file->WriteAt(database.bytes(), sum.Finish()));
  RETURN_IF_ERROR(file->Sync());
  return file->Close();
}

// Fails if `path` exists, even as a dangling symbolic link, which a rename would replace.
Status CheckOutputIsNew(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(path));
  const auto siblings = env.List(ParentDir(path)).value_or(std::vector<std::string>());
  if (exists || std::ranges::binary_search(siblings, path.substr(path.rfind('/') + 1))) {
    return absl::AlreadyExistsError(StrCat(path, " already exists"));
  }
  return absl::OkStatus();
}

// Calls `write` with a temporary path, and renames the result to `path` once it is complete.
template <typename Write>
Status MakeWhole(const std::string& path, Env& env, const Write& write) {
  RETURN_IF_ERROR(CheckOutputIsNew(env, path));
  CreatedPaths created(env);
  RETURN_IF_ERROR(created.EnsureDir(ParentDir(path)));
  const std::string part = StrCat(path, kPartSuffix);
  RETURN_IF_ERROR(env.RemoveAll(part));
  created.Add(part);
  RETURN_IF_ERROR(write(part));
  RETURN_IF_ERROR(env.Rename(part, path));
  created.Keep();
  return env.SyncDir(ParentDir(path));
}

Status Export(const server::DataPaths& from, const std::string& output, Duration timeout,
              const cli::CommandContext& context) {
  Env& env = *context.env;
  ASSIGN_OR_RETURN(const ExportSource source, OpenForExport(env, from, timeout));
  const auto write_member = [&](const std::string& member_dir) -> Status {
    mvcc::Backend* const backend = source.store ? &source.store->backend() : nullptr;
    RETURN_IF_ERROR(
        source.missing ? WriteRebasedLog(env, from, backend, *source.missing, member_dir)
                       : server::CopyLog(env, from, member_dir, server::LogCopyMode::kIndependent));
    // Without a database, etcd applies the WAL from its first entry.
    if (!source.store) return absl::OkStatus();
    const std::string snap = JoinPath(member_dir, "snap");
    RETURN_IF_ERROR(
        WriteDatabase(*source.store, JoinPath(snap, "db"), /*with_sum=*/false, context));
    return env.SyncDir(snap);
  };
  // An existing directory may be a mount point, which a rename cannot replace.
  if (IsUnusedDirectory(env, output, /*ignored=*/StrCat("member", kPartSuffix))) {
    RETURN_IF_ERROR(
        MakeWhole(JoinPath(output, "member"), env, [&](const std::string& part) -> Status {
          RETURN_IF_ERROR(write_member(part));
          return server::RemoveStaleCopyFiles(env, output);
        }));
  } else {
    RETURN_IF_ERROR(
        MakeWhole(wal::WithoutTrailingSlashes(output), env,
                  [&](const std::string& part) { return write_member(JoinPath(part, "member")); }));
  }
  if (!source.warning.empty()) *context.err << "Warning: " << source.warning << "\n";
  return absl::OkStatus();
}

Status Save(const server::DataPaths& from, const std::string& output, Duration timeout,
            const cli::CommandContext& context, bool salvage, bool discard_auth) {
  std::vector<std::string> warnings;
  RETURN_IF_ERROR(MakeWhole(output, *context.env, [&](const std::string& part) -> Status {
    const auto write = [&](const mvcc::Store& store) -> Status {
      RETURN_IF_ERROR(context.env->RemoveAll(part));  // An earlier call may have failed.
      return WriteDatabase(store, part, /*with_sum=*/true, context);
    };
    const std::string work_dir = output + ".kvorumutl-salvage";
    ASSIGN_OR_RETURN(warnings, salvage
                                   ? Salvage(from, timeout, work_dir, discard_auth, write, context)
                                   : SaveCommittedState(from, timeout, work_dir, write, context));
    return absl::OkStatus();
  }));
  for (const std::string& warning : warnings) *context.err << "Warning: " << warning << ".\n";
  return absl::OkStatus();
}

// Adds the last resort to an error about damage, unless it has the advice of startup.
Status OfferSalvage(const Status& status) {
  const std::string_view text = ToStd(status.message());
  if (!absl::IsDataLoss(status) || text.find("--salvage") != text.npos) return status;
  return absl::DataLossError(
      StrCat(text,
             ". If there is no intact member and no backup, the last resort "
             "is `kvorumutl snapshot save --salvage` (see docs/corruption.md)"));
}

template <typename Work>
cli::Ending Run(const Work& work, bool offer_salvage, std::string_view done,
                const cli::Invocation& invocation, const cli::CommandContext& context) {
  const cli::FlagValues& flags = invocation.flags;
  const std::string& output = invocation.args[0];
  const Status status = work(MemberPaths(flags.Text("data-dir"), flags.Text("wal-dir")), output,
                             flags.Time("timeout"), context);
  if (!status.ok()) return cli::ErrorEnding(offer_salvage ? OfferSalvage(status) : status);
  *context.out << done << output << "\n";
  return {};
}

cli::Ending RunSave(const cli::Invocation& invocation, const cli::CommandContext& context) {
  const bool salvage = invocation.flags.Bool("salvage");
  const bool discard_auth = invocation.flags.Bool("discard-auth");
  if (discard_auth && !salvage) {
    return cli::ErrorEnding(absl::InvalidArgumentError("--discard-auth requires --salvage"));
  }
  const auto save = [&](const auto&... args) { return Save(args..., salvage, discard_auth); };
  cli::Ending ending =
      Run(save, /*offer_salvage=*/!salvage, "Snapshot saved at ", invocation, context);
  if (salvage && ending.code == 0) {
    *context.out << "Keep the damaged directory. Restore the snapshot with a revision bump, and "
                    "with the member's --name and --initial-* flags (see docs/restore.md):\n"
                 << "  kvorumutl snapshot restore " << ShellWord(invocation.args[0])
                 << " --data-dir NEW_DIR --bump-revision 1000000000 --mark-compacted\n";
  }
  return ending;
}

cli::FlagSpec DataDirFlag() {
  return {.name = "data-dir",
          .help = "Required. Data directory of a stopped kvorum member",
          .required = true,
          .directory = true};
}

}  // namespace

cli::Command ExportCommand() {
  return {.name = "export",
          .use = "export <directory> --data-dir {data dir}",
          .summary = "Exports a data directory with which etcd can replace this member",
          .examples = {"/var/lib/etcd --data-dir /var/lib/kvorum/data"},
          .flags = {DataDirFlag(), WalDirFlag()},
          .exact_args = 1,
          .run = [](const cli::Invocation& invocation, const cli::CommandContext& context) {
            return Run(Export, /*offer_salvage=*/true, "Data directory for etcd written to ",
                       invocation, context);
          }};
}

cli::Command SaveCommand() {
  return {
      .name = "save",
      .use = "save <filename> --data-dir {data dir}",
      .summary = "Saves a snapshot from the data directory of a stopped or crashed kvorum member",
      .examples = {"backup.db --data-dir /var/lib/kvorum/data"},
      .flags = {DataDirFlag(),
                {.name = "discard-auth",
                 .kind = cli::FlagKind::kBool,
                 .initial = "false",
                 .help = "With --salvage, save no users and no roles, and disable authentication"},
                {.name = "salvage",
                 .kind = cli::FlagKind::kBool,
                 .initial = "false",
                 .help = "Last resort: save the intact records of a damaged backend, and "
                         "report the lost ones"},
                WalDirFlag()},
      .exact_args = 1,
      .run = RunSave};
}

}  // namespace kvorum::utl
