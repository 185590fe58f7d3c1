#include "server/bootstrap/member_directories.h"

#include <string_view>

#include "base/files/durable_dirs.h"
#include "mvcc/backend/store_dir.h"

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
  std::string subject = "data";
  if (loss->path == paths_.wal || loss->path.ends_with(".wal")) subject = "wal";
  if (loss->path == paths_.snap) subject = "snap";
  return Condition{
      .type = ConditionType::kDirectoryLost, .subject = subject, .detail = loss->ToString()};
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
