#include "cmd/kvorumutl/database/member_database.h"

#include <absl/cleanup/cleanup.h>

#include <memory>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/database_file.h"
#include "cmd/kvorumutl/database/file_owner.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/boltfile/checker.h"
#include "mvcc/boltfile/file_checksum.h"
#include "mvcc/boltfile/meta.h"

namespace kvorum::utl {
namespace {

// etcd treats a file with this name as a leftover of defragmentation, and removes it.
constexpr std::string_view kCopySuffix = ".tmp.kvorumutl";

Status OpenFailed(const Status& status) {
  return absl::FailedPreconditionError(
      StrCat("failed to open database: ", ToStd(WithGoErrorText(status).message())));
}

Status WriteCopy(File& from, const std::string& to, const DatabaseChange& change, Env& env) {
  if (const Status removed = env.RemoveFile(to); !absl::IsNotFound(removed)) {
    RETURN_IF_ERROR(removed);
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<File> copy, env.Open(to, OpenMode::kCreateNew));
  RETURN_IF_ERROR(RewriteDatabase(from, change, *copy));
  RETURN_IF_ERROR(copy->Sync());
  // The copy is about to replace the only original.
  RETURN_IF_ERROR(mvcc::boltfile::Check(*copy).status(), to);
  return copy->Close();
}

}  // namespace

server::DataPaths MemberPaths(const std::string& data_dir, const std::string& wal_dir) {
  const std::string member = JoinPath(data_dir, "member");
  return {.data = data_dir,
          .member = member,
          .wal = wal_dir.empty() ? JoinPath(member, "wal") : wal_dir,
          .snap = JoinPath(member, "snap")};
}

cli::FlagSpec WalDirFlag() {
  return {.name = "wal-dir",
          .help = "Path to the WAL directory (use --data-dir if none given)",
          .directory = true};
}

MemberDatabase FindMemberDatabase(const std::string& data_dir, const cli::CommandContext& context) {
  const server::DataPaths paths = MemberPaths(data_dir);
  MemberDatabase place{
      .member_dir = paths.member, .wal_dir = paths.wal, .database = paths.etcd_database()};
  place.ours = !absl::IsNotFound(mvcc::CurrentStoreDir(*context.env, place.member_dir).status());
  return place;
}

Status ReplaceDatabase(const std::string& path, const DatabaseChange& change,
                       const std::string& what, const cli::Invocation& invocation,
                       const cli::CommandContext& context) {
  Env& env = *context.env;
  const StatusOr<DatabaseFile> database =
      OpenDatabase(path, FileLock::Kind::kExclusive, invocation, context);
  if (!database.ok()) return OpenFailed(database.status());
  StatusOr<mvcc::boltfile::Meta> meta = mvcc::boltfile::ReadMeta(*database->file);
  if (absl::IsDataLoss(meta.status())) return OpenFailed(meta.status());
  RETURN_IF_ERROR(meta.status());
  // Otherwise damage would get a valid checksum in the copy.
  RETURN_IF_ERROR(mvcc::boltfile::VerifyFileChecksum(env, path), path);
  StatusOr<std::unique_ptr<File>> replaced = env.Open(path, OpenMode::kReadWrite);
  if (!replaced.ok()) return OpenFailed(replaced.status());
  ASSIGN_OR_RETURN(const auto owner, ScopedFileOwner::Of(env, path));
  const std::string copy = StrCat(path, kCopySuffix);
  absl::Cleanup remove = [&] { (void)env.RemoveFile(copy); };
  cli::Progress progress(context, what, meta->pages * meta->page_bytes);
  const std::unique_ptr<File> watched = cli::WatchReads(*database->file, progress);
  RETURN_IF_ERROR(WriteCopy(*watched, copy, change, env));
  RETURN_IF_ERROR(env.Rename(copy, path));
  std::move(remove).Cancel();
  RETURN_IF_ERROR(env.SyncDir(ParentDir(path)));
  // An etcd that started meanwhile has opened the old file and is waiting for its lock. It would
  // write to an unlinked file and lose that data, so the old meta pages are erased to make it fail.
  // It opens the new file when restarted. A file that still has another hard link is someone's
  // copy, and is left intact.
  return database->lock->unlinked() ? EraseMetas(**replaced, *meta) : absl::OkStatus();
}

}  // namespace kvorum::utl
