#include "server/datadir/state_file.h"

#include "base/files/durable_dirs.h"
#include "base/files/replace_file.h"
#include "base/log/log.h"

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

Status RemoveStateBeforeRestore(Env& env, const std::string& member_dir, DataFiles files) {
  for (const DataFile& kind : files) {
    if (!kind.survives_restore) RETURN_IF_ERROR(StateFile(env, member_dir, kind).Remove());
  }
  return absl::OkStatus();
}

}  // namespace kvorum::server
