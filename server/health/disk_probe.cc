#include "server/health/disk_probe.h"

#include <algorithm>

namespace kvorum::server {
namespace {

// If the process dies before it has unlinked the file, the next one reuses it. etcd ignores files
// with this suffix in a WAL directory.
constexpr char kProbeFileName[] = "kvorum-probe.tmp";

}  // namespace

void DiskProbe::Step() {
  const uint64_t writes = writer_activity().writes;
  if (std::exchange(writes_before_, writes) != writes && errors_ == 0) return;
  const Status written = Write();
  if (!written.ok()) file_.reset();  // A failed sync cannot be retried on the same file.
  if (written.ok()) activity_.OnWritten();
  activity_.End();
  const bool failed =
      !written.ok() && !absl::IsResourceExhausted(written) && !absl::IsNotFound(written);
  errors_ = failed ? std::min(errors_ + 1, kErrorsToFail) : 0;
  absl::MutexLock lock(&mutex_);
  failure_ = errors_ == kErrorsToFail ? written : absl::OkStatus();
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
