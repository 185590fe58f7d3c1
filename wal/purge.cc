#include "wal/purge.h"

#include "base/log/log.h"

namespace kvorum::wal {
namespace {

StatusOr<std::unique_ptr<File>> OpenAndLock(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(auto file, env.Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->TryLock());
  return file;
}

Status RemoveAndLog(Env& env, const std::string& path) {
  RETURN_IF_ERROR(env.RemoveFile(path));
  LOG_INFO("purged", {"path", path});
  return absl::OkStatus();
}

}  // namespace

bool IsNumberedName(std::string_view name, std::string_view suffix) {
  constexpr size_t kDigits = 16;
  const auto is_hex = [](std::string_view text) {
    return text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  };
  return name.size() == 2 * kDigits + 1 + suffix.size() && name.ends_with(suffix) &&
         name[kDigits] == '-' && is_hex(name.substr(0, kDigits)) &&
         is_hex(name.substr(kDigits + 1, kDigits));
}

StatusOr<bool> PurgeSegment(Env& env, const std::string& path) {
  // The lock is held until the file is deleted, so that no process can open the WAL with it.
  const auto lock = OpenAndLock(env, path);
  if (!lock.ok()) {
    // The Wal holds locks on the segments that a start needs.
    const bool in_use = absl::IsFailedPrecondition(lock.status());
    if (in_use) LOG_DEBUG("skipped purging a file that is in use", {"path", path});
    if (!in_use) LOG_WARN("failed to lock file", {"path", path}, {"error", lock.status()});
    return false;
  }
  RETURN_IF_ERROR(RemoveAndLog(env, path));
  return true;
}

StatusOr<std::vector<std::string>> PurgeFiles(Env& env, const std::string& dir,
                                              std::string_view suffix, size_t max_files) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(dir));
  std::erase_if(names, [&](const std::string& name) { return !IsNumberedName(name, suffix); });
  const size_t surplus = max_files > 0 && names.size() > max_files ? names.size() - max_files : 0;
  names.resize(surplus);
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveAndLog(env, JoinPath(dir, name)));
  return names;
}

}  // namespace kvorum::wal
