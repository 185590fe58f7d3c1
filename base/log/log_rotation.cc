#include "base/log/log_rotation.h"

#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <limits>
#include <utility>

#include "base/files/env.h"
#include "base/log/log_descriptor.h"
#include "base/threads/worker_pool.h"

namespace kvorum::log {
namespace {

constexpr mode_t kNewFilePermissions = 0600;

// Returns an unused backup path, even if several rotations happen in one millisecond.
std::string FreeBackupPath(const std::string& path, WallTime time, bool local_time) {
  for (;; time += std::chrono::milliseconds(1)) {
    std::string backup = BackupPath(path, time, local_time);
    if (!PosixEnv().Exists(backup) && !PosixEnv().Exists(backup + ".gz")) return backup;
  }
}

class RotatingOutput final : public Output {
 public:
  RotatingOutput(std::string path, const Rotation& rotation, const Clock& clock, int fd)
      : path_(std::move(path)), rotation_(rotation), clock_(clock), fd_(fd) {
    pruner_.Start(1, {.name = "log-backups", .low_priority = true});
    struct stat info = {};
    if (fstat(fd_, &info) == 0 && S_ISREG(info.st_mode)) {
      bytes_ = info.st_size;
    } else {
      bytes_max_ = std::numeric_limits<int64_t>::max();  // Never rotate a device such as /dev/null.
    }
    Tidy();
  }
  ~RotatingOutput() override {
    pruner_.Stop();
    close(fd_);
  }

  void WriteCrashLine(std::string_view line) override { WriteCrashLineTo(fd_, line); }

 private:
  Status WriteLine(const spdlog::details::log_msg&, std::string_view line) override {
    const auto more = static_cast<int64_t>(line.size());
    if (bytes_ > 0 && bytes_ + more > bytes_max_) BeginNext();
    bytes_ += more;
    return WriteAll(fd_, line);
  }

  void BeginNext() {
    const Status status = Rotate();
    if (status.ok()) return Tidy();
    // An oversized file is better than no log. Logging the warning here would deadlock.
    bytes_max_ = bytes_ + rotation_.file_bytes_max;
    (void)pruner_.Run([status] {
      LOG_WARN("failed to rotate the log file; will retry when it has grown by the size limit",
               {"error", status});
    });
  }

  Status Rotate() {
    struct stat old = {};
    const bool known = fstat(fd_, &old) == 0;
    const Status renamed =
        PosixEnv().Rename(path_, FreeBackupPath(path_, clock_.WallNow(), rotation_.local_time));
    if (!renamed.ok() && !absl::IsNotFound(renamed)) return renamed;
    ASSIGN_OR_RETURN(const int next, OpenLogFile(path_, kNewFilePermissions));
    if (known) {
      // The new file is usable even if we may not change its owner.
      [[maybe_unused]] const int owned = fchown(next, old.st_uid, old.st_gid);
      fchmod(next, old.st_mode & 0777);
    }
    close(fd_.exchange(next));
    bytes_ = 0;
    bytes_max_ = rotation_.file_bytes_max;
    return absl::OkStatus();
  }

  void Tidy() {
    (void)pruner_.Run([this] {
      const Status status = PruneBackups(path_, rotation_, clock_.WallNow());
      if (!status.ok())
        LOG_WARN("failed to remove or compress rotated log files", {"error", status});
    });
  }

  const std::string path_;
  const Rotation rotation_;
  const Clock& clock_;
  WorkerPool pruner_;

  // These change only in WriteLine(), which base_sink serializes. The crash handler reads `fd_`.
  std::atomic<int> fd_;
  int64_t bytes_ = 0;
  int64_t bytes_max_ = rotation_.file_bytes_max;
};

}  // namespace

StatusOr<std::unique_ptr<Output>> OpenRotatingOutput(const std::string& path,
                                                     const Rotation& rotation, const Clock& clock) {
  ASSIGN_OR_RETURN(const int fd, OpenLogFile(path, kNewFilePermissions));
  return std::make_unique<RotatingOutput>(path, rotation, clock, fd);
}

}  // namespace kvorum::log
