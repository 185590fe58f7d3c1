#include "cmd/kvorumutl/database/file_owner.h"

#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "base/check.h"
#include "base/files/env_posix.h"
#include "base/strings.h"

namespace kvorum::utl {
namespace {

// seteuid() clears the effective capabilities. Raises the one that overrides file permissions
// again, if the process has it. glibc has no wrappers for these system calls.
bool RegainFileAccess() {
  __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {};
  if (syscall(SYS_capget, &header, sets) != 0) return false;
  __user_cap_data_struct& set = sets[CAP_TO_INDEX(CAP_DAC_OVERRIDE)];
  set.effective |= set.permitted & CAP_TO_MASK(CAP_DAC_OVERRIDE);
  return syscall(SYS_capset, &header, sets) == 0;
}

}  // namespace

StatusOr<std::unique_ptr<ScopedFileOwner>> ScopedFileOwner::Of(Env& env, const std::string& path) {
  const FileLocation at = LocateIn(env, path, PosixEnvironment::Target::kContent);
  struct stat info = {};
  // If stat() fails, the command reports that when it opens the path.
  if (geteuid() != 0 || at.error != 0 || fstatat(at.fd(), at.name.c_str(), &info, 0) != 0 ||
      info.st_uid == 0) {
    return nullptr;
  }
  std::unique_ptr<ScopedFileOwner> owner(new ScopedFileOwner(getegid()));
  if (setegid(info.st_gid) == 0 && seteuid(info.st_uid) == 0 && RegainFileAccess()) return owner;
  return absl::InternalError(StrCat("cannot switch to user ", info.st_uid, ", who owns ", path,
                                    " (", std::generic_category().message(errno),
                                    "); run the command as that user"));
}

ScopedFileOwner::~ScopedFileOwner() {
  CHECK_EQ(seteuid(0), 0);
  CHECK_EQ(setegid(original_group_), 0);
}

}  // namespace kvorum::utl
