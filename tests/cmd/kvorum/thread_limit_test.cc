#include "cmd/kvorum/thread_limit.h"

#include <gtest/gtest.h>

#include <csignal>
#include <stdexcept>
#include <thread>

#include "base/log/crash_handler.h"
#include "tests/testing/no_more_threads.h"

namespace kvorum {
namespace {

// GoogleTest would catch an exception that left this function.
void RunLikeMain(void (*work)()) noexcept {
  InstallCrashHandler("test");
  ExitAtThreadLimit();
  work();
}

void StartOneThreadTooMany() {
  const NoMoreThreads full;
  std::thread([] {}).join();
}

void ThrowAnotherException() { throw std::runtime_error("a bug"); }

TEST(ThreadLimitDeathTest, ExitsWithTheRemedy) {
  EXPECT_EXIT(RunLikeMain(StartOneThreadTooMany), testing::ExitedWithCode(1),
              "failed to start a thread.*TasksMax=");
}

TEST(ThreadLimitDeathTest, OtherExceptionsAreCrashes) {
  EXPECT_EXIT(RunLikeMain(ThrowAnotherException), testing::KilledBySignal(SIGABRT),
              "uncaught exception: a bug");
}

}  // namespace
}  // namespace kvorum
