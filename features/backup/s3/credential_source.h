#pragma once
// CredentialSource refreshes the S3 credentials on its own thread, so that a slow or failing
// provider delays no request while the previous credentials are valid. The thread starts with the
// first call of Get or error. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <thread>
#include <utility>

#include "base/status.h"
#include "base/threads/cond_var.h"
#include "features/backup/s3/cancellation.h"
#include "features/backup/s3/credential_cache.h"
#include "features/backup/s3/credentials.h"

namespace kvorum::backup {

class CredentialSource {
 public:
  // Is called for each refresh, so that changes to the files take effect.
  using ChooseProvider = std::function<StatusOr<CredentialProvider>()>;

  explicit CredentialSource(ChooseProvider choose) : choose_(std::move(choose)) {}
  ~CredentialSource();

  // Returns valid credentials. If there are none, it waits for a refresh that is due or running.
  // The errors are Cancelled, Unavailable if a retry may succeed, and FailedPrecondition.
  StatusOr<Credentials> Get();
  // Refreshes credentials that S3 has rejected. Returns true if Get now returns others.
  bool Replace(const Credentials& rejected);
  // Returns the error of the last refresh, without waiting.
  Status error();
  // Interrupts the running refresh and its waiters, and prevents further refreshes.
  void Cancel();

 private:
  Status Start() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits for the end of the refresh that is due or running, if there is one.
  void AwaitRefresh() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits until a refresh is due. Returns false after Cancel.
  bool AwaitDueTime();
  void Refresh();

  const ChooseProvider choose_;
  Cancellation cancellation_;
  absl::Mutex mutex_;
  CondVar changed_;
  CredentialCache cache_ ABSL_GUARDED_BY(mutex_);
  uint64_t refreshes_ ABSL_GUARDED_BY(mutex_) = 0;  // The number that have ended.
  Status cancelled_ ABSL_GUARDED_BY(mutex_);        // OK until Cancel.
  std::thread thread_;                              // Assigned under mutex_.
};

}  // namespace kvorum::backup
