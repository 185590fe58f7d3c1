#include "server/takeover/copy_log.h"

#include <utility>
#include <vector>

#include "base/files/copy_file.h"
#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "wal/purge.h"

namespace kvorum::server {
namespace {

// Returns the numbered file names that end in `ending`. They are sorted, which is WAL order.
StatusOr<std::vector<std::string>> NamesWithEnding(Env& env, const std::string& dir,
                                                   std::string_view ending) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(dir));
  std::erase_if(names, [&](const std::string& name) { return !wal::IsNumberedName(name, ending); });
  return names;
}

Status CopyLogFile(Env& env, const std::string& from, const std::string& to, LogCopyMode mode) {
  if (mode == LogCopyMode::kLinkIfPossible) return LinkOrCopyFile(env, from, to);
  return CopyWholeFile(env, from, to);
}

}  // namespace

Status CopyLog(Env& env, const DataPaths& from, const std::string& member_dir, LogCopyMode mode) {
  const std::string wal = JoinPath(member_dir, "wal");
  const std::string snap = JoinPath(member_dir, "snap");
  RETURN_IF_ERROR(CreateDurableDirs(env, wal));
  RETURN_IF_ERROR(CreateDurableDirs(env, snap));
  ASSIGN_OR_RETURN(std::vector<std::string> segments, NamesWithEnding(env, from.wal, ".wal"));
  if (segments.empty()) return absl::NotFoundError(StrCat("no WAL found in ", from.wal));
  // The last segment is still appended to, so it is never hard-linked.
  const std::string last = std::move(segments.back());
  segments.pop_back();
  for (const std::string& name : segments) {
    RETURN_IF_ERROR(CopyLogFile(env, JoinPath(from.wal, name), JoinPath(wal, name), mode));
  }
  RETURN_IF_ERROR(
      CopyLogFile(env, JoinPath(from.wal, last), JoinPath(wal, last), LogCopyMode::kIndependent));
  ASSIGN_OR_RETURN(const auto snapshots, NamesWithEnding(env, from.snap, ".snap"));
  for (const std::string& name : snapshots) {
    RETURN_IF_ERROR(CopyLogFile(env, JoinPath(from.snap, name), JoinPath(snap, name), mode));
  }
  RETURN_IF_ERROR(env.SyncDir(wal));
  return env.SyncDir(snap);
}

}  // namespace kvorum::server
