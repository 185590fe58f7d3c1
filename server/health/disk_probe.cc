#include "server/health/disk_probe.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/files/env_posix.h"

namespace kvorum::server {
namespace {

// If the process dies before it has unlinked the file, the next one reuses it. etcd ignores files
// with this suffix in a WAL directory.
constexpr char kProbeFileName[] = "kvorum-probe.tmp";

// A full disk and a missing directory have their own reports.
bool IsProbeFailure(const Status& status) {
  return !status.ok() && !absl::IsResourceExhausted(status) && !absl::IsNotFound(status);
}

Status TryDirectory(Env& env, const std::string& directory) {
  RETURN_IF_ERROR(env.List(directory).status());
  const std::string path = JoinPath(directory, kProbeFileName);
  RETURN_IF_ERROR(env.Open(path, OpenMode::kTruncate).status());
  return env.RemoveFile(path);
}

}  // namespace

Status CheckDirectoryAccess(Env& env, const std::string& directory) {
  const FileLocation at = LocateIn(env, directory, PosixEnvironment::Target::kContent);
  int error = at.error;
  if (error == 0 && faccessat(at.fd(), at.name.c_str(), R_OK | W_OK | X_OK, AT_EACCESS) != 0) {
    error = errno;
  }
  if (error != EACCES && error != EPERM) return absl::OkStatus();
  // Only an attempt proves it, because old seccomp profiles reject faccessat2 with EPERM.
  const Status tried = TryDirectory(env, directory);
  return IsProbeFailure(tried) ? tried : absl::OkStatus();
}

void DiskProbe::ObserveWriter() {
  const uint64_t writes = writer_.Read().writes;
  if (std::exchange(observed_writes_, writes) == writes) return;
  observed_at_ = clock_.Now();
  requested_ = false;
}

DiskProbe::Result DiskProbe::Request(Duration max_age) {
  absl::MutexLock lock(&mutex_);
  ObserveWriter();
  if (clock_.Now() < observed_at_ + max_age) return Result::kRecent;
  return std::exchange(requested_, true) ? Result::kPending : Result::kRequested;
}

bool DiskProbe::IsDue() {
  const IoActivity::State writer = writer_.Read();
  const bool progressed = std::exchange(writes_before_, writer.writes) != writer.writes;
  absl::MutexLock lock(&mutex_);
  ObserveWriter();
  if (errors_ > 0 || requested_ || clock_.Now() >= observed_at_ + kIdleInterval) return true;
  // Beside a blocked writer, the probe distinguishes a slow operation from a stalled disk.
  return place_ == Writer::kOnThisDisk ? writer.busy() && !progressed : progressed;
}

void DiskProbe::Watch(const std::function<void()>& work) {
  activity_.Begin();
  work();
  activity_.End();
}

void DiskProbe::Step() {
  if (!IsDue()) return;
  const TimePoint began = clock_.Now();
  const Status written = Write();
  const bool failed =
      IsProbeFailure(written) && (file_ != nullptr || CheckDirectoryAccess(env_, directory_).ok());
  if (!written.ok()) file_.reset();  // A failed sync cannot be retried on the same file.
  if (written.ok()) activity_.OnWritten(clock_.Now() - began);
  activity_.End();
  errors_ = failed ? std::min(errors_ + 1, kErrorsToFail) : 0;
  absl::MutexLock lock(&mutex_);
  failure_ = errors_ == kErrorsToFail ? written : absl::OkStatus();
  if (failed && failure_.ok()) return;  // The next steps decide.
  observed_at_ = clock_.Now();
  requested_ = false;
}

Status DiskProbe::Write() {
  activity_.Begin();
  if (file_ == nullptr) {
    const std::string path = JoinPath(directory_, kProbeFileName);
    ASSIGN_OR_RETURN(file_, env_.Open(path, OpenMode::kTruncate));
    RETURN_IF_ERROR(env_.RemoveFile(path));
    activity_.Begin();
  }
  // ZFS can skip a write that changes nothing, so the contents differ each time.
  RETURN_IF_ERROR(file_->WriteAt(0, std::to_string(activity().transitions)));
  activity_.Begin();
  return file_->SyncData();
}

Status DiskProbe::failure() const {
  absl::MutexLock lock(&mutex_);
  return failure_;
}

}  // namespace kvorum::server
