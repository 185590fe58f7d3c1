#include "cmd/kvorumutl/database/output_dirs.h"

#include <algorithm>

#include "base/files/durable_dirs.h"
#include "server/takeover/stale_copy.h"

namespace kvorum::utl {

bool IsUnusedDirectory(Env& env, const std::string& dir, std::string_view ignored) {
  const StatusOr<std::vector<std::string>> names = env.List(dir);
  const StatusOr<std::vector<std::string>> leftovers = server::ListStaleCopyFiles(env, dir);
  if (!names.ok() || !leftovers.ok()) return false;
  return std::ranges::all_of(*names, [&](const std::string& name) {
    if (std::ranges::find(*leftovers, name) != leftovers->end()) return true;
    if (name != "lost+found") return name == ignored;
    const StatusOr<FileInfo> info = env.Stat(JoinPath(dir, name));
    return info.ok() && info->is_directory && !info->is_symlink;
  });
}

std::string ClosestExistingDir(Env& env, std::string path) {
  while (!env.Exists(path) && path != ParentDir(path)) path = ParentDir(path);
  return path;
}

// Errors are ignored, because the command reports the error that caused the cleanup.
CreatedPaths::~CreatedPaths() {
  for (auto it = paths_.rbegin(); it != paths_.rend(); ++it) {
    (it->recursive ? env_.RemoveAll(it->path) : env_.RemoveDir(it->path)).IgnoreError();
  }
}

Status CreatedPaths::EnsureDir(const std::string& dir) {
  ASSIGN_OR_RETURN(const bool exists, env_.CheckExists(dir));
  if (exists) return absl::OkStatus();
  const std::string parent = ParentDir(dir);
  if (parent != dir) RETURN_IF_ERROR(EnsureDir(parent));
  const Status created = env_.CreateDir(dir);
  if (created.ok()) {
    paths_.push_back({.path = dir});
  } else if (!absl::IsAlreadyExists(created) || !env_.Exists(dir)) {
    // Only a directory that another process created meanwhile is usable, not a dangling link.
    return created;
  }
  return env_.SyncDir(parent);
}

Status CreatedPaths::CreatePrivateDir(const std::string& dir) {
  RETURN_IF_ERROR(EnsureDir(ParentDir(dir)));
  RETURN_IF_ERROR(env_.CreateDir(dir));
  Add(dir);
  return env_.SyncDir(ParentDir(dir));
}

}  // namespace kvorum::utl
