#include "base/files/missing_space.h"

#include "base/strings.h"

namespace kvorum {

Status WithMissingSpace(const Status& status, Env& env, const std::string& dir,
                        uint64_t needed_bytes) {
  if (!absl::IsResourceExhausted(status)) return status;
  const StatusOr<uint64_t> free = env.FreeBytes(dir);
  if (!free.ok() || *free >= Env::kUnlimitedBytes) return status;
  return absl::ResourceExhaustedError(StrCat(ToStd(status.message()), " (", *free,
                                             " bytes are free, ", needed_bytes, " are needed)"));
}

Status CheckFreeSpace(Env& env, const std::string& dir, uint64_t needed_bytes) {
  const StatusOr<uint64_t> free = env.FreeBytes(dir);
  if (!free.ok() || *free >= needed_bytes) return absl::OkStatus();
  return WithMissingSpace(absl::ResourceExhaustedError("not enough disk space in " + dir), env, dir,
                          needed_bytes);
}

}  // namespace kvorum
