#include "features/backup/s3/cancellation.h"

namespace kvorum::backup {

void Cancellation::Cancel() {
  absl::MutexLock lock(&mutex_);
  cancelled_ = true;
  changed_.SignalAll();
}

Status Cancellation::status() const {
  absl::MutexLock lock(&mutex_);
  return cancelled_ ? absl::CancelledError("the object store was cancelled") : absl::OkStatus();
}

Status Cancellation::Pause(Duration delay) {
  Await(SystemClock().Now() + delay, /*cancellable=*/true, [] { return false; });
  return status();
}

void Cancellation::Await(TimePoint deadline, bool cancellable, const std::function<bool()>& done) {
  absl::MutexLock lock(&mutex_);
  while (!done() && !(cancellable && cancelled_) && changed_.WaitUntil(mutex_, deadline)) {
  }
}

void Cancellation::Update(const std::function<void()>& change) {
  absl::MutexLock lock(&mutex_);
  change();
  changed_.SignalAll();
}

}  // namespace kvorum::backup
