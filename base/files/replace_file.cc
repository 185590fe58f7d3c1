#include "base/files/replace_file.h"

#include "base/files/durable_dirs.h"

namespace kvorum {

Status ReplaceFile(Env& env, const std::string& path, std::string_view bytes,
                   std::string temporary) {
  if (temporary.empty()) temporary = path + ".tmp";
  RETURN_IF_ERROR(env.WriteFile(temporary, bytes));
  RETURN_IF_ERROR(env.Rename(temporary, path));
  return env.SyncDir(ParentDir(path));
}

}  // namespace kvorum
