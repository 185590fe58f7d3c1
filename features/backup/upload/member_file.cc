#include "features/backup/upload/member_file.h"

#include "base/files/replace_file.h"
#include "base/log/log.h"

namespace kvorum::backup {

MemberFile::MemberFile(Env& env, const server::DataPaths& paths, std::string_view name)
    : env_(env), path_(JoinPath(paths.member, name)) {}

StatusOr<std::string> MemberFile::Read() const {
  StatusOr<std::string> bytes = env_.ReadFile(path_);
  if (absl::IsNotFound(bytes.status())) return std::string();
  return bytes;
}

bool MemberFile::Write(std::string_view bytes) {
  const Status status = ReplaceFile(env_, path_, bytes);
  if (!status.ok() && !failing_) {
    LOG_WARN("failed to record the state of the backup", {"error", status});
  }
  failing_ = !status.ok();
  return status.ok();
}

}  // namespace kvorum::backup
