#include "features/backup/store/timed_calls.h"

#include <gtest/gtest.h>

#include <memory>
#include <thread>

#include "base/threads/notification.h"

namespace kvorum::backup {
namespace {

// Returns an object whose destruction calls `on_drop`.
std::shared_ptr<void> CallWhenDropped(std::function<void()> on_drop) {
  return {nullptr, [on_drop = std::move(on_drop)](void*) { on_drop(); }};
}

TEST(TimedCallsTest, CallThatTimesOutInTheQueueIsFreedAndNeverStarts) {
  const auto mount_responds = std::make_shared<Notification>();
  TimedCalls calls;
  for (size_t i = 0; i < TimedCalls::kMaxThreads; ++i) {
    calls.Release(CallWhenDropped([mount_responds] { mount_responds->Wait(); }));
  }
  const auto started = std::make_shared<bool>(false);
  const Status status = calls.Run(
      [started] {
        *started = true;
        return absl::OkStatus();
      },
      Duration::zero());
  EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
  EXPECT_EQ(started.use_count(), 1);
  mount_responds->Notify();
  EXPECT_TRUE(calls.Run([] { return absl::OkStatus(); }, kLongestWait).ok());
  EXPECT_FALSE(*started);
}

TEST(TimedCallsTest, ReleasesOnAnotherThreadEvenAfterCancel) {
  const auto dropped = std::make_shared<Notification>();
  TimedCalls calls;
  calls.Cancel();
  calls.Release(CallWhenDropped([dropped, caller = std::this_thread::get_id()] {
    EXPECT_NE(std::this_thread::get_id(), caller);
    dropped->Notify();
  }));
  dropped->Wait();
}

}  // namespace
}  // namespace kvorum::backup
