#include "server/datadir/state_file.h"

#include "base/files/durable_dirs.h"
#include "base/files/replace_file.h"
#include "base/log/log.h"
#include "server/datadir/core_files.h"

namespace kvorum::server {

StatusOr<std::optional<std::string>> StateFile::Read() const {
  const StatusOr<std::string> bytes = env_.ReadFile(path_);
  if (absl::IsNotFound(bytes.status())) return std::nullopt;
  RETURN_IF_ERROR(bytes.status());
  return std::optional(*bytes);
}

Status StateFile::Write(std::string_view bytes) const { return ReplaceFile(env_, path_, bytes); }

bool StateFile::TryWrite(std::string_view bytes) {
  const Status status = Write(bytes);
  if (!status.ok() && !failing_) {
    LOG_WARN("failed to write a state file", {"path", path_}, {"error", status});
  }
  failing_ = !status.ok();
  return status.ok();
}

Status StateFile::Remove() const {
  const Status removed = env_.RemoveFile(path_);
  if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  // An earlier attempt may have been killed before this sync.
  return env_.SyncDir(ParentDir(path_));
}

void StateFile::LogIgnored(const Status& cause) const {
  LOG_WARN("ignored a state file", {"path", path_}, {"error", cause},
           {"consequence", kind_.if_damaged});
}

Status RemoveFormerState(Env& env, const std::string& member_dir,
                         std::vector<DataFiles> extension_files, NewHistory cause) {
  extension_files.emplace_back(kCoreFiles);
  for (const DataFiles files : extension_files) {
    for (const DataFile& kind : files) {
      if (kind.survives_restore) continue;
      // A replacement creates a WAL, and still needs the record of its progress.
      if (cause == NewHistory::kNewWal && kind.survives_replacement) continue;
      const Status removed = env.RemoveFile(JoinPath(member_dir, kind.name()));
      if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
    }
  }
  return env.SyncDir(member_dir);
}

}  // namespace kvorum::server
