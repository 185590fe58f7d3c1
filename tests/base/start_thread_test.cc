#include "base/start_thread.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/no_more_threads.h"

namespace kvorum {
namespace {

TEST(StartThreadTest, RunsTheWork) {
  bool ran = false;
  ASSERT_OK_AND_ASSIGN(std::thread thread, StartThread("test", [&] { ran = true; }));
  thread.join();
  EXPECT_TRUE(ran);
}

TEST(StartThreadTest, ThreadLimitIsAnError) {
  const NoMoreThreads full;
  EXPECT_CODE(kResourceExhausted, StartThread("test", [] {}));
}

}  // namespace
}  // namespace kvorum
