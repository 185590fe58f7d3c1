#include "base/files/durable_dirs.h"

namespace kvorum {

std::string ParentDir(const std::string& path) {
  const size_t last = path.find_last_not_of('/');
  if (last == std::string::npos) return "/";
  const size_t slash = path.rfind('/', last);
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status CreateDurableDirs(Env& env, const std::string& dir) {
  if (env.Exists(dir)) return absl::OkStatus();
  const std::string parent = ParentDir(dir);
  // "." and "/" are their own parents. They exist even if the user may not search them.
  if (ParentDir(parent) != parent) RETURN_IF_ERROR(CreateDurableDirs(env, parent));
  const Status created = env.CreateDir(dir);
  // Another process may have created the directory concurrently.
  if (!created.ok() && !absl::IsAlreadyExists(created)) return created;
  return env.SyncDir(parent);
}

}  // namespace kvorum
