#include "server/bootstrap/member_directories.h"

#include <algorithm>
#include <string_view>

#include "base/files/durable_dirs.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/takeover/etcd_files.h"

namespace kvorum::server {
namespace {

std::string_view LastComponent(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

MemberDirectories::MemberDirectories(const DataPaths& paths)
    : paths_{.data = NormalizePath(paths.data),
             .member = NormalizePath(paths.member),
             .wal = NormalizePath(paths.wal),
             .snap = NormalizePath(paths.snap)},
      env_([this](const std::string& dir) { return ShouldPin(dir); }) {}

bool MemberDirectories::IsBackendDir(const std::string& dir) const {
  return ParentDir(dir) == paths_.member && mvcc::IsStoreDirName(LastComponent(dir));
}

bool MemberDirectories::ShouldPin(const std::string& dir) const {
  // A new WAL is built in the ".tmp" directory and then renamed.
  return IsAtOrUnder(paths_.snap, dir) || IsAtOrUnder(paths_.wal, dir) ||
         dir == paths_.wal + ".tmp" || IsBackendDir(dir);
}

bool MemberDirectories::HoldsData(const std::string& path, PinnedEnv::Held held) const {
  if (held == PinnedEnv::Held::kDirectory) {
    // The open files of a backend show the loss of its directory. An obsolete backend has none.
    return path == paths_.data || path == paths_.member || path == paths_.wal ||
           path == paths_.snap;
  }
  const std::string dir = ParentDir(path);
  const std::string_view name = LastComponent(path);
  // The WAL opens the segments that it still needs for writing, in order to lock them.
  if (dir == paths_.wal && name.ends_with(".wal")) return held == PinnedEnv::Held::kWritableFile;
  return IsBackendDir(dir) && (name.ends_with(".sst") || name.starts_with("MANIFEST-"));
}

std::optional<Condition> MemberDirectories::FindLoss() {
  const std::optional<PinnedEnv::Loss> loss = env_.FindLoss(
      [this](const std::string& path, PinnedEnv::Held held) { return HoldsData(path, held); });
  if (!loss) return std::nullopt;
  lost_.insert(loss->path);
  std::string subject = "data";
  if (loss->path == paths_.wal || loss->path.ends_with(".wal")) subject = "wal";
  if (loss->path == paths_.snap) subject = "snap";
  return Condition{
      .type = ConditionType::kDirectoryLost, .subject = subject, .detail = loss->ToString()};
}

bool MemberDirectories::HaveReturned() {
  if (FindLoss()) return false;
  // That proves nothing about a path that cannot be resolved, or a lost file that is now closed.
  std::set<std::string> found;
  bool resolved = true;
  const auto select = [&](const std::string& path, PinnedEnv::Held held) {
    if (!HoldsData(path, held)) return false;
    resolved = resolved && PosixEnv().Stat(path).ok();
    found.insert(path);
    return true;
  };
  if (env_.FindLoss(select) || !resolved || !std::ranges::includes(found, lost_)) return false;
  lost_.clear();
  return true;
}

// The locks keep kvorum and its tools out. etcd writes snap/db before it finds the WAL locked.
Status MemberDirectories::CheckUnusedByOthers() {
  const std::optional<PinnedEnv::Loss> lock = env_.FindLoss(
      [](const std::string& path, PinnedEnv::Held) { return LastComponent(path) == "LOCK"; });
  if (lock) return absl::FailedPreconditionError("another process has removed " + lock->path);
  ASSIGN_OR_RETURN(const bool has_database, env_.CheckExists(paths_.etcd_database()));
  ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env_, paths_));
  if (!has_database || own) return absl::OkStatus();
  return absl::FailedPreconditionError("another process has written " + paths_.etcd_database());
}

bool MemberDirectories::IsMemberDirRecreated() {
  const std::optional<PinnedEnv::Loss> loss = env_.FindLoss(
      [this](const std::string& path, PinnedEnv::Held) { return path == paths_.member; });
  return loss && loss->cause == PinnedEnv::Loss::Cause::kDeleted &&
         PosixEnv().Exists(paths_.member);
}

bool MemberDirectories::HasOpenData() {
  return env_.HasOpenFile(
      [this](const std::string& path, PinnedEnv::Held held) { return HoldsData(path, held); });
}

}  // namespace kvorum::server
