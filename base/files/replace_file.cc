#include "base/files/replace_file.h"

#include "base/files/durable_dirs.h"

namespace kvorum {

Status ReplaceFile(Env& env, const std::string& path, std::string_view bytes,
                   std::string temporary) {
  if (temporary.empty()) temporary = path + ".tmp";
  if (const Status written = env.WriteFile(temporary, bytes); !written.ok()) {
    env.RemoveFile(temporary).IgnoreError();  // The disk may be full.
    return written;
  }
  RETURN_IF_ERROR(env.Rename(temporary, path));
  return env.SyncDir(ParentDir(path));
}

}  // namespace kvorum
