#include "mvcc/backend/files/closable_env.h"

#include <gtest/gtest.h>
#include <rocksdb/system_clock.h>

#include <thread>

#include "tests/testing/fault_env.h"

namespace kvorum::mvcc {
namespace {

constexpr int kAnHour = 3'600'000'000 / 2;  // Halved so that the microseconds fit in an int.

TEST(ClosableEnvTest, CloseInterruptsCurrentAndLaterSleeps) {
  FaultEnv files;
  const auto env = ClosableEnv::New(files);
  std::thread sleeper([&env] { env->GetSystemClock()->SleepForMicroseconds(kAnHour); });
  env->EndSleeps();
  sleeper.join();
  env->GetSystemClock()->SleepForMicroseconds(kAnHour);
  env->EndSleeps();
}

TEST(ClosableEnvTest, FreeSpaceComesFromTheWrappedEnv) {
  FaultEnv files;
  files.SetFreeBytes(12345);
  uint64_t free = 0;
  ASSERT_TRUE(ClosableEnv::New(files)->GetFreeSpace("/", &free).ok());
  EXPECT_EQ(free, 12345u);
}

}  // namespace
}  // namespace kvorum::mvcc
