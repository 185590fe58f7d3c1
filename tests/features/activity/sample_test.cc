#include "features/activity/sample.h"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "base/strings.h"
#include "features/activity/monitor.h"

namespace kvorum::activity {
namespace {

using kvorumpb::ActivityRequest;
using kvorumpb::ActivityResponse;

ActivityRequest Normalized(ActivityRequest request = {}) {
  EXPECT_TRUE(Normalize(&request).ok());
  return request;
}

void AddOne(Sample& sample, const Client& client, const Access& access) {
  sample.Add(client, {&access, 1});
}

ActivityResponse ReportOf(const Sample& sample) {
  ActivityResponse response;
  sample.Report(&response);
  return response;
}

TEST(ActivitySampleTest, GroupsKeysByPathSegments) {
  EXPECT_EQ(GroupOf("/registry/pods/default/web", 0, 2), "/registry/pods/");
  EXPECT_EQ(GroupOf("/registry/pods/default/web", 0, 16), "/registry/pods/default/");
  EXPECT_EQ(GroupOf("/registry/pods/default/web", 9, 1), "/registry/pods/");
  EXPECT_EQ(GroupOf("/registry/pods/default/web", 10, 1), "/registry/pods/");
  EXPECT_EQ(GroupOf("jobs/17", 0, 2), "jobs/");
  EXPECT_EQ(GroupOf("jobs/17", 5, 2), "jobs/17");
  EXPECT_EQ(GroupOf("jobs/", 5, 2), "jobs/");
  EXPECT_EQ(GroupOf("", 0, 2), "");
  EXPECT_EQ(GroupOf(std::string(1 << 20, 'k') + "/", 0, 2).size(), kMaxKeyBytes);
}

TEST(ActivitySampleTest, RejectsFieldsOutOfRange) {
  std::vector<ActivityRequest> requests(8);
  requests[0].set_duration_milliseconds(99);
  requests[1].set_duration_milliseconds(INT64_MAX);
  requests[2].set_depth(-1);
  requests[3].set_depth(17);
  requests[4].set_limit(-1);
  requests[5].set_limit(1001);
  requests[6].set_prefix(std::string(257, 'p'));
  requests[7].set_order(static_cast<ActivityRequest::Order>(5));
  for (ActivityRequest& request : requests) {
    EXPECT_TRUE(absl::IsInvalidArgument(Normalize(&request))) << request.DebugString();
  }
}

TEST(ActivitySampleTest, FiltersSortsAndLimits) {
  ActivityRequest request;
  request.set_prefix("/app/");
  request.set_limit(1);
  request.set_order(ActivityRequest::BYTES);
  Sample sample(Normalized(request));
  AddOne(sample, {.user = "often"}, {"/app/a/1", {.writes = 9, .write_bytes = 90}});
  AddOne(sample, {.user = "large"}, {"/app/b/1", {.reads = 1, .read_bytes = 100}});
  AddOne(sample, {.user = "outside"}, {"/other", {.writes = 1, .write_bytes = 999}});
  const ActivityResponse report = ReportOf(sample);
  EXPECT_EQ(report.total().writes(), 9);
  ASSERT_EQ(report.prefixes_size(), 1);
  EXPECT_EQ(report.prefixes(0).prefix(), "/app/b/");
  ASSERT_EQ(report.clients_size(), 1);
  EXPECT_EQ(report.clients(0).client().user(), "large");
  EXPECT_FALSE(report.approximate());
}

TEST(ActivitySampleTest, ClientNamesStaySeparateBoundedAndUtf8) {
  Sample sample(Normalized());
  AddOne(sample, {"ab", "", "host"}, {"k", {.writes = 1}});
  AddOne(sample, {"a", "b", "host"}, {"k", {.writes = 2}});
  AddOne(sample, {std::string(999, 'u'), "\xff", "host"}, {"k", {.writes = 3}});
  const ActivityResponse report = ReportOf(sample);
  ASSERT_EQ(report.clients_size(), 3);
  EXPECT_EQ(report.clients(0).client().user(), std::string(kMaxNameBytes, 'u'));
  EXPECT_EQ(report.clients(0).client().certificate_name(), "\\xff");
  EXPECT_EQ(report.clients(0).client().address(), "host");
}

// The hot key starts late, when the table is full of names with higher counts.
TEST(ActivitySampleTest, FindsALateHotKeyAmongManyInBoundedMemory) {
  ActivityRequest request;
  request.set_limit(1000);
  Sample sample(Normalized(request));
  for (int i = 0; i < 500; ++i) AddOne(sample, {}, {StrCat("early", i), {.writes = 40}});
  for (int i = 0; i < 20'000; ++i) {
    const std::string name = i % 20 == 0 ? "hot" : StrCat("cold", i);
    AddOne(sample, {.user = name}, {name, {.writes = 1}});
  }
  const ActivityResponse report = ReportOf(sample);
  EXPECT_TRUE(report.approximate());
  EXPECT_EQ(report.total().writes(), 40'000);
  EXPECT_LE(report.prefixes_size(), int{HeavyHitters::kCapacity});
  EXPECT_LE(report.clients_size(), int{HeavyHitters::kCapacity});
  EXPECT_EQ(report.prefixes(0).prefix(), "hot");
  EXPECT_LE(report.prefixes(0).counts().writes(), 1000);
  EXPECT_GE(report.prefixes(0).counts().writes(), 1000 - 40'000 / 256);
}

TEST(ActivityMonitorTest, SamplesOnlyWhileObservedAndLimitsObservers) {
  Monitor monitor;
  EXPECT_FALSE(monitor.sampling());
  std::deque<Sample> samples;
  for (int i = 0; i < Monitor::kMaxSamples; ++i) {
    ASSERT_TRUE(monitor.Start(&samples.emplace_back(Normalized())));
  }
  Sample excess(Normalized());
  EXPECT_FALSE(monitor.Start(&excess));
  const Access write = {"k", {.writes = 1}};
  for (Sample& sample : samples) {
    EXPECT_TRUE(monitor.sampling());
    monitor.Record({}, {&write, 1});
    monitor.Stop(&sample);
  }
  EXPECT_FALSE(monitor.sampling());
  EXPECT_EQ(ReportOf(samples.front()).total().writes(), 1);
  EXPECT_EQ(ReportOf(samples.back()).total().writes(), Monitor::kMaxSamples);
}

TEST(ActivityMonitorTest, LosesNothingWhileOtherSamplesStartAndStop) {
  constexpr int kThreads = 4;
  constexpr int kWrites = 5000;
  Monitor monitor;
  Sample whole(Normalized());
  ASSERT_TRUE(monitor.Start(&whole));
  std::atomic<int> running = kThreads;
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      const Access write = {"k", {.writes = 1}};
      for (int n = 0; n < kWrites; ++n) monitor.Record({}, {&write, 1});
      --running;
    });
  }
  while (running > 0) {
    Sample brief(Normalized());
    EXPECT_TRUE(monitor.Start(&brief));
    monitor.Stop(&brief);
    EXPECT_LE(ReportOf(brief).prefixes_size(), 1);
  }
  for (std::thread& thread : threads) thread.join();
  monitor.Stop(&whole);
  EXPECT_EQ(ReportOf(whole).prefixes(0).counts().writes(), kThreads * kWrites);
}

}  // namespace
}  // namespace kvorum::activity
