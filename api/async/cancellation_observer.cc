#include "api/async/cancellation_observer.h"

namespace kvorum::api {

void CancellationObserver::OnGone(std::function<bool()> leave, Resume resume) {
  server::Error reason = server::Error::kOk;
  {
    absl::MutexLock lock(&mutex_);
    leave_ = std::move(leave);
    resume_ = std::move(resume);
    if (leave_ != nullptr) reason = reason_;
  }
  if (reason != server::Error::kOk) Leave(reason);
}

Detached CancellationObserver::WatchDeadline(EventLoop* loop, TimePoint deadline) {
  const EventLoop::Hold hold(loop);
  if (deadline != TimePoint::max()) {
    const bool passed = co_await TimerAwaiter(&deadline_, loop, deadline);
    if (passed) Leave(server::Error::kDeadlineExceeded);
  }
  deadline_over_.Set();  // May destroy *this.
}

Task<void> CancellationObserver::End() {
  deadline_.Cancel();
  co_await deadline_over_.Wait();
  co_await over_.Wait();
}

void CancellationObserver::Complete(bool /*ok*/) {
  Leave(server::Error::kContextCanceled);
  over_.Set();  // May destroy *this.
}

// A handler that resumes concurrently blocks in Clear() until `leave` has decided who resumes it.
void CancellationObserver::Leave(server::Error reason) {
  Resume resume;
  {
    absl::MutexLock lock(&mutex_);
    if (reason_ == server::Error::kOk) reason_ = reason;
    if (leave_ == nullptr || !std::exchange(leave_, nullptr)()) return;
    resume = std::exchange(resume_, nullptr);
  }
  resume(reason);
}

}  // namespace kvorum::api
