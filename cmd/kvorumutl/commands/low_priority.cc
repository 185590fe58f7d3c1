#include "cmd/kvorumutl/commands/low_priority.h"

#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/files/file_releaser.h"
#include "base/go/human_bytes.h"
#include "base/strings.h"

namespace kvorum::utl {
namespace {

uint64_t ScratchReserveBytes(const std::string& dir) {
  // This is above the free space at which `kvorumctl status` warns.
  constexpr uint64_t kMaxReserveBytes = uint64_t{2} << 30;
  struct statvfs info = {};
  if (statvfs(dir.c_str(), &info) != 0) return kMaxReserveBytes;
  return std::min<uint64_t>(info.f_blocks * info.f_frsize / 10, kMaxReserveBytes);
}

}  // namespace

void LowerProcessPriority() {
  constexpr int kMaxNice = 19;
  setpriority(PRIO_PROCESS, 0, kMaxNice);
  // glibc has no wrapper for ioprio_set(2). The idle class could starve beside a busy member.
  constexpr int kWhoProcess = 1;
  constexpr int kLowestBestEffort = 2 << 13 | 7;
  syscall(SYS_ioprio_set, kWhoProcess, 0, kLowestBestEffort);
  std::ofstream("/proc/self/oom_score_adj") << 1000;
  // The exit would free the deleted work files at once, and so stall the member's syncs.
  std::atexit([] { FileReleaser::Default().AwaitIdle(); });
}

void KeepDiskSpaceFree(const std::string& dir, backup::RestoreRequest* request) {
  using backup::RestoreProgress;
  request->on_progress =
      [dir, env = request->env, reserve = ScratchReserveBytes(dir),
       next = std::move(request->on_progress)](const RestoreProgress& progress) -> Status {
    // The import needs about as much space again as the download.
    const uint64_t needed = progress.phase == RestoreProgress::Phase::kDownload ? progress.done : 0;
    ASSIGN_OR_RETURN(const uint64_t free_bytes, env->FreeBytes(dir));
    if (free_bytes >= reserve + needed) return next ? next(progress) : absl::OkStatus();
    return absl::ResourceExhaustedError(
        StrCat("not enough disk space in ", ParentDir(dir), ": the restore needs about twice the ",
               "database size and leaves ", HumanBytes(reserve), " unused (see --work-dir)"));
  };
}

}  // namespace kvorum::utl
