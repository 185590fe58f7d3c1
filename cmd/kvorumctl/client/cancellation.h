#pragma once
// Cancellation lets one thread abort the blocking RPCs of another.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <utility>

namespace kvorum::ctl {

// Thread-safe.
class Cancellation {
 public:
  // Calls `abort` if the cancellation happens before or during the hook's lifetime. `abort` must
  // not block. A cancellation has at most one hook at a time.
  class Hook {
   public:
    // Does nothing if `cancellation` is null.
    Hook(Cancellation* cancellation, std::function<void()> abort) : cancellation_(cancellation) {
      if (cancellation_ != nullptr) cancellation_->SetAbort(std::move(abort));
    }
    ~Hook() {
      if (cancellation_ != nullptr) cancellation_->SetAbort(nullptr);
    }
    Hook(const Hook&) = delete;
    Hook& operator=(const Hook&) = delete;

   private:
    Cancellation* const cancellation_;
  };

  void Cancel() {
    absl::MutexLock lock(&mutex_);
    if (!std::exchange(cancelled_, true) && abort_) abort_();
  }

 private:
  void SetAbort(std::function<void()> abort) {
    absl::MutexLock lock(&mutex_);
    abort_ = std::move(abort);
    if (cancelled_ && abort_) abort_();
  }

  absl::Mutex mutex_;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::function<void()> abort_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::ctl
