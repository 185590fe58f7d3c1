#include "wal/purge.h"

#include "base/log/log.h"
#include "wal/wal.h"

namespace kvorum::wal {
namespace {

// Opens and locks the file. Returns null if `guard` requires no lock.
StatusOr<std::unique_ptr<File>> TakeLock(Env& env, const std::string& path, PurgeGuard guard) {
  if (guard == PurgeGuard::kNone) return nullptr;
  ASSIGN_OR_RETURN(auto file, env.Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->TryLock());
  return file;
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

StatusOr<bool> PurgeFile(Env& env, const std::string& path, PurgeGuard guard) {
  // The lock is held until the file is deleted, so that no process can open the WAL with it.
  const auto lock = TakeLock(env, path, guard);
  if (!lock.ok()) {
    // The Wal holds locks on the segments that a start needs.
    const bool in_use = absl::IsFailedPrecondition(lock.status());
    if (in_use) LOG_DEBUG("skipped purging a file that is in use", {"path", path});
    if (!in_use) LOG_WARN("failed to lock file", {"path", path}, {"error", lock.status()});
    return false;
  }
  RETURN_IF_ERROR(env.RemoveFile(path));
  LOG_INFO("purged", {"path", path});
  return true;
}

StatusOr<std::vector<std::string>> PurgeFiles(Env& env, const std::string& dir,
                                              std::string_view suffix, size_t max_files,
                                              PurgeGuard guard) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(dir));
  std::erase_if(names, [&](const std::string& name) { return !IsNumberedName(name, suffix); });
  const size_t surplus = max_files > 0 && names.size() > max_files ? names.size() - max_files : 0;
  for (size_t i = 0; i < surplus; ++i) {
    ASSIGN_OR_RETURN(const bool purged, PurgeFile(env, JoinPath(dir, names[i]), guard));
    if (purged) continue;
    names.resize(i);
    return names;
  }
  names.resize(surplus);
  return names;
}

StatusOr<std::vector<std::string>> PurgeSegments(Env& env, const std::string& dir,
                                                 size_t max_files) {
  return PurgeFiles(env, dir, ".wal", max_files, PurgeGuard::kStopAtLockedFile);
}

}  // namespace kvorum::wal
