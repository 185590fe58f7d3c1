#pragma once
// DelayedCalls runs callbacks after a delay, for example to retry a request while there is no
// leader. It is a job of the `timers` thread.
//
// After and Close are thread-safe. Step runs the callbacks on the stage's thread, so they must not
// block.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>

#include "base/clock.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class DelayedCalls final : public Job {
 public:
  // `clock` must outlive this.
  explicit DelayedCalls(const Clock& clock) : clock_(clock) {}

  // Schedules `call`. There is no queue limit, because each request has at most one pending call.
  // Close runs pending calls immediately, as does After once closed.
  void After(Duration delay, std::function<void()> call);
  TimePoint Step(TimePoint now) override;
  // Runs all pending calls without further delay. Called at shutdown.
  void Close();
  bool closed() const;

 private:
  const Clock& clock_;
  mutable absl::Mutex mutex_;
  std::multimap<TimePoint, std::function<void()>> calls_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
