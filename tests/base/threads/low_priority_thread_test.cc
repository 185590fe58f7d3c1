#include "base/threads/low_priority_thread.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "base/threads/thread_id.h"

namespace kvorum {
namespace {

int Niceness() { return getpriority(PRIO_PROCESS, static_cast<id_t>(KernelThreadId())); }

// This must also hold for a server that was started with `nice`.
TEST(LowPriorityThreadTest, RaisesTheNiceValue) {
  static constexpr int kMax = 19;
  for (const int before : {0, 12, kMax}) {
    std::thread thread([before] {
      const int nice = std::max(before, Niceness());
      ASSERT_EQ(setpriority(PRIO_PROCESS, static_cast<id_t>(KernelThreadId()), nice), 0);
      LowerThreadPriority();
      EXPECT_EQ(Niceness(), std::min(nice + 10, kMax));
    });
    thread.join();
  }
}

}  // namespace
}  // namespace kvorum
