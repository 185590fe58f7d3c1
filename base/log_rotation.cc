#include "base/log_rotation.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <limits>
#include <utility>

#include "base/env.h"
#include "base/log_backups.h"
#include "base/worker_pool.h"

namespace kvorum::log {
namespace {

constexpr mode_t kNewFilePermissions = 0600;

// A path for what is set aside now; two of one millisecond get two names.
std::string FreeBackupPath(const std::string& path, WallTime time, bool local_time) {
  for (;; time += std::chrono::milliseconds(1)) {
    std::string backup = BackupPath(path, time, local_time);
    if (!PosixEnv().Exists(backup) && !PosixEnv().Exists(backup + ".gz")) return backup;
  }
}

class RotatingSink final : public Sink {
 public:
  RotatingSink(std::string path, const Rotation& rotation, const Clock& clock, int fd)
      : path_(std::move(path)), rotation_(rotation), clock_(clock), fd_(fd) {
    tidier_.Start(1, WorkerPool::Urgency::kYielding);
    struct stat info = {};
    if (fstat(fd_, &info) == 0 && S_ISREG(info.st_mode)) {
      bytes_ = info.st_size;
    } else {
      bytes_max_ = std::numeric_limits<int64_t>::max();  // /dev/null has to stay where it is
    }
    Tidy();
  }
  ~RotatingSink() override {
    tidier_.Stop();
    close(fd_);
  }

  Status Write(const Line& line) override {
    absl::MutexLock lock(&mutex_);
    const auto more = static_cast<int64_t>(line.text.size());
    if (bytes_ > 0 && bytes_ + more > bytes_max_) BeginNext();
    bytes_ += more;
    return WriteAll(fd_, line.text);
  }
  void WriteCrashLine(std::string_view text) override { WriteCrashLineTo(fd_, text); }

 private:
  void BeginNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const Status status = Rotate();
    if (status.ok()) return Tidy();
    // Better a file that is too large than no log. The warning is a line of it, too.
    bytes_max_ = bytes_ + rotation_.file_bytes_max;
    (void)tidier_.Run([status] {
      LOG_WARN("failed to rotate the log file; it goes on for as long again", {"error", status});
    });
  }

  Status Rotate() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    struct stat old = {};
    const bool known = fstat(fd_, &old) == 0;
    const Status renamed =
        PosixEnv().Rename(path_, FreeBackupPath(path_, clock_.WallNow(), rotation_.local_time));
    if (!renamed.ok() && !absl::IsNotFound(renamed)) return renamed;
    ASSIGN_OR_RETURN(const int next, OpenLogFile(path_, kNewFilePermissions));
    if (known) {
      // Ours to give away or not, the file is there.
      [[maybe_unused]] const int owned = fchown(next, old.st_uid, old.st_gid);
      fchmod(next, old.st_mode & 0777);
    }
    close(fd_.exchange(next));
    bytes_ = 0;
    bytes_max_ = rotation_.file_bytes_max;
    return absl::OkStatus();
  }

  void Tidy() {
    (void)tidier_.Run([this] {
      pthread_setname_np(pthread_self(), "log-backups");
      const Status status = TidyBackups(path_, rotation_, clock_.WallNow());
      if (!status.ok()) LOG_WARN("failed to tidy up old log files", {"error", status});
    });
  }

  const std::string path_;
  const Rotation rotation_;
  const Clock& clock_;
  WorkerPool tidier_;

  absl::Mutex mutex_;
  std::atomic<int> fd_;  // changed under the mutex; the crash handler reads it without
  int64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t bytes_max_ ABSL_GUARDED_BY(mutex_) = rotation_.file_bytes_max;
};

}  // namespace

StatusOr<std::unique_ptr<Sink>> OpenRotatingSink(const std::string& path, const Rotation& rotation,
                                                 const Clock& clock) {
  ASSIGN_OR_RETURN(const int fd, OpenLogFile(path, kNewFilePermissions));
  return std::make_unique<RotatingSink>(path, rotation, clock, fd);
}

}  // namespace kvorum::log
