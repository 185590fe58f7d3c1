#include "utl/export.h"

#include <absl/cleanup/cleanup.h>

#include <memory>
#include <string>

#include "base/durable_dirs.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "mvcc/backend/store_dir.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/store.h"
#include "server/bootstrap/copy_log.h"
#include "utl/commands.h"
#include "utl/member_database.h"
#include "utl/progress.h"
#include "utl/store_defrag.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

constexpr std::string_view kPartSuffix = ".part";

StatusOr<std::unique_ptr<mvcc::Store>> OpenStore(const MemberDatabase& member,
                                                 const Invocation& invocation,
                                                 const Surroundings& around) {
  if (!member.ours) {
    return absl::NotFoundError(StrCat("no store of kvorum below ", member.member_dir));
  }
  ASSIGN_OR_RETURN(const std::string path, mvcc::CurrentStoreDir(*around.env, member.member_dir));
  return OpenOfflineStore(path, invocation.flags.Time("timeout"), around);
}

// The store as etcd's database file, synced; `with_sum`: and the checksum of a snapshot behind it.
Status WriteDatabase(const mvcc::Store& store, const std::string& path, bool with_sum,
                     const Surroundings& around) {
  mvcc::boltfile::DatabaseExport database(store.NewTwoPassIterator());
  RETURN_IF_ERROR(database.PlanAll());
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, around.env->Open(path, OpenMode::kTruncate));
  Progress progress(around, "writing " + path, database.bytes());
  Sha256 sum;
  RETURN_IF_ERROR(database.WriteTo(*file, [&](std::string_view piece) {
    if (with_sum) sum.Update(piece);
    progress.Add(piece.size());
  }));
  if (with_sum) RETURN_IF_ERROR(file->WriteAt(database.bytes(), sum.Finish()));
  RETURN_IF_ERROR(file->Sync());
  return file->Close();
}

// `write` makes it below another name; it gets its own once it is whole.
template <typename Write>
Status MakeWhole(const std::string& path, Env& env, const Write& write) {
  if (env.Exists(path)) return absl::AlreadyExistsError(StrCat(path, " exists"));
  const std::string part = StrCat(path, kPartSuffix);
  RETURN_IF_ERROR(env.RemoveAll(part));
  absl::Cleanup remove = [&] { (void)env.RemoveAll(part); };
  RETURN_IF_ERROR(write(part));
  RETURN_IF_ERROR(env.Rename(part, path));
  std::move(remove).Cancel();
  return env.SyncDir(ParentDir(path));
}

Status Export(const MemberDatabase& member, const std::string& output, const Invocation& invocation,
              const Surroundings& around) {
  Env& env = *around.env;
  // Held open, so that no server starts on the directory and writes to the log.
  ASSIGN_OR_RETURN(const auto store, OpenStore(member, invocation, around));
  server::DataPaths from;
  from.wal = member.wal_dir;
  from.snap = JoinPath(member.member_dir, "snap");
  return MakeWhole(output, env, [&](const std::string& part) -> Status {
    const std::string member_dir = JoinPath(part, "member");
    RETURN_IF_ERROR(server::CopyLog(env, from, member_dir));
    const std::string snap = JoinPath(member_dir, "snap");
    RETURN_IF_ERROR(WriteDatabase(*store, JoinPath(snap, "db"), /*with_sum=*/false, around));
    return env.SyncDir(snap);
  });
}

// A server that was killed has more in its log than in its store, and has acknowledged it.
Status CheckStoreIsWhole(const mvcc::Store& store, const MemberDatabase& member, Env& env) {
  ASSIGN_OR_RETURN(const auto records, wal::ValidSnapshotEntries(env, member.wal_dir));
  ASSIGN_OR_RETURN(const wal::Replay log,
                   wal::ReadLog(env, member.wal_dir, wal::FurthestSnapshot(records)));
  const Index applied = store.opened_at().index;
  if (applied >= log.hard_state.commit) return absl::OkStatus();
  return absl::FailedPreconditionError(
      StrCat("the store below ", member.member_dir, " ends at entry ", applied.value(),
             ", but the raft log goes on to ", log.hard_state.commit.value(),
             ", as the server was killed. Start it there once more and stop it, or export the "
             "directory for an etcd"));
}

Status Save(const MemberDatabase& member, const std::string& output, const Invocation& invocation,
            const Surroundings& around) {
  ASSIGN_OR_RETURN(const auto store, OpenStore(member, invocation, around));
  RETURN_IF_ERROR(CheckStoreIsWhole(*store, member, *around.env));
  return MakeWhole(output, *around.env, [&](const std::string& part) {
    return WriteDatabase(*store, part, /*with_sum=*/true, around);
  });
}

using Work = Status (*)(const MemberDatabase&, const std::string&, const Invocation&,
                        const Surroundings&);

Ending Run(Work work, std::string_view done, const Invocation& invocation,
           const Surroundings& around) {
  MemberDatabase member = FindMemberDatabase(invocation.flags.Text("data-dir"), around);
  if (const std::string& dir = invocation.flags.Text("wal-dir"); !dir.empty()) member.wal_dir = dir;
  const std::string& output = invocation.args[0];
  const Status status = work(member, output, invocation, around);
  if (!status.ok()) return ErrorEnding(status);
  *around.out << done << output << "\n";
  return {};
}

FlagSpec DataDirFlag() {
  return {.name = "data-dir",
          .help = "Required. The data directory of a kvorum that does not run",
          .required = true,
          .directory = true};
}

}  // namespace

Command ExportCommand() {
  return {.name = "export",
          .use = "export <directory> --data-dir {data dir}",
          .summary = "Writes a data directory on which etcd goes on as this member",
          .flags = {DataDirFlag(), WalDirFlag()},
          .exact_args = 1,
          .run = [](const Invocation& invocation, const Surroundings& around) {
            return Run(Export, "Data directory for etcd written to ", invocation, around);
          }};
}

Command SaveCommand() {
  return {.name = "save",
          .use = "save <filename> --data-dir {data dir}",
          .summary = "Saves a snapshot from the data directory of a kvorum that was stopped",
          .flags = {DataDirFlag(), WalDirFlag()},
          .exact_args = 1,
          .run = [](const Invocation& invocation, const Surroundings& around) {
            return Run(Save, "Snapshot saved at ", invocation, around);
          }};
}

}  // namespace kvorum::utl
