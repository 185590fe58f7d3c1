#include "features/usage/measure_usage.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/strings.h"
#include "mvcc/usage/usage_report.h"
#include "tests/mvcc/usage_fixture.h"

namespace kvorum::usage {
namespace {

using MeasureUsageTest = mvcc::UsageTest;

int64_t VoluntaryContextSwitches() {
  rusage counters{};
  EXPECT_EQ(getrusage(RUSAGE_THREAD, &counters), 0);
  return counters.ru_nvcsw;
}

TEST_F(MeasureUsageTest, LongScanLeavesItsCpuRegularly) {
  for (int n = 0; n < 5000; ++n) Put(StrCat("/", n), "value");
  kvorumpb::UsageRequest request;
  ASSERT_OK(mvcc::NormalizeUsageRequest(&request));
  int slices = 0;
  const auto slow_slice = [&slices] {
    ++slices;
    const TimePoint end = SystemClock().Now() + std::chrono::milliseconds(1);
    while (SystemClock().Now() < end) continue;
    return server::Error::kOk;
  };

  const int64_t before = VoluntaryContextSwitches();
  kvorumpb::UsageResponse response;
  ASSERT_EQ(MeasureStoreUsage(*store_, {}, request, slow_slice, &response), server::Error::kOk);

  ASSERT_GE(slices, 20);
  // A pause causes no switch if its timer expires before the thread blocks.
  EXPECT_GE(VoluntaryContextSwitches() - before, slices / 4);
}

}  // namespace
}  // namespace kvorum::usage
