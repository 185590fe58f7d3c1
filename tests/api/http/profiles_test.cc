#include "api/http/profiles.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <string>
#include <thread>
#include <vector>

#include "api/http/cpu_profile.h"
#include "base/stack_trace.h"
#include "tests/api/http/http_fixture.h"

namespace kvorum::api {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

// Spins until the process has used `seconds` of CPU time.
__attribute__((noinline)) uint64_t BurnProcessorTime(double seconds) {
  const clock_t end = clock() + static_cast<clock_t>(seconds * CLOCKS_PER_SEC);
  uint64_t sum = 0;
  while (clock() < end) {
    for (uint64_t i = 0; i < 100'000; ++i) sum = sum * 31 + i;
  }
  return sum;
}

// The profiler's file format: a header, the stacks with their counts, then the memory mappings.
struct ParsedProfile {
  explicit ParsedProfile(const std::string& bytes) {
    size_t at = 0;
    const auto next = [&] {
      uintptr_t word = 0;
      if (at + sizeof(word) <= bytes.size()) std::memcpy(&word, &bytes[at], sizeof(word));
      at += sizeof(word);
      return word;
    };
    for (uintptr_t& word : head) word = next();
    while (at < bytes.size()) {
      const uintptr_t count = next();
      std::vector<void*> stack(next());
      // NOLINTNEXTLINE(performance-no-int-to-ptr): a profile stores addresses as integers.
      for (void*& frame : stack) frame = reinterpret_cast<void*>(next());
      if (count == 0) break;
      samples += count;
      stacks.push_back(std::move(stack));
    }
    files = bytes.substr(std::min(at, bytes.size()));
  }

  uintptr_t head[5];
  uintptr_t samples = 0;
  std::vector<std::vector<void*>> stacks;
  std::string files;
};

// Returns true if `stack` leads from the test's own function to main.
bool ShowsTheWay(const std::vector<void*>& stack) {
  std::string names;
  for (void* const frame : stack) names += DescribeFrame(frame) + "\n";
  return names.find("BurnProcessorTime") != std::string::npos &&
         names.find("testing::Test::Run") != std::string::npos;
}

TEST(CpuProfileTest, ShowsBusyFunctionsAndTheirCallers) {
  if (!CpuProfile::Available()) GTEST_SKIP() << "not in this build";
  for (int round = 0; round < 2; ++round) {
    auto profile = CpuProfile::Begin();
    ASSERT_TRUE(profile.ok()) << profile.status();
    EXPECT_TRUE(CpuProfile::Running());
    EXPECT_EQ(CpuProfile::Begin().status().message(), "cpu profiling already in use");
    EXPECT_NE(BurnProcessorTime(0.5), 0u);
    const StatusOr<std::string> bytes = (*profile)->End();
    ASSERT_TRUE(bytes.ok()) << bytes.status();
    EXPECT_FALSE(CpuProfile::Running());
    const ParsedProfile parsed(*bytes);
    EXPECT_THAT(parsed.head, testing::ElementsAre(0, 3, 0, 10'000, 0)) << "microseconds a sample";
    EXPECT_GE(parsed.samples, 20u) << "of 50";
    EXPECT_THAT(parsed.stacks, testing::Contains(testing::Truly(ShowsTheWay)));
    EXPECT_THAT(parsed.files, HasSubstr(program_invocation_short_name));
  }
}

TEST(ProfileTimeTest, ParsingMatchesGo) {
  const auto seconds = [](const char* query) {
    http::Request request;
    request.query = query;
    return ProfileTime(request) / std::chrono::seconds(1);
  };
  EXPECT_EQ(seconds("seconds=5"), 5);
  EXPECT_EQ(seconds("debug=1&seconds=7&seconds=8"), 7);
  for (const char* query : {"", "seconds", "seconds=", "seconds=0", "seconds=-3", "seconds=1.5",
                            "seconds=5s", "seconds=99999999999999999999"}) {
    EXPECT_EQ(seconds(query), 30) << query;
  }
}

class ProfilesTest : public HttpTest {
 protected:
  ProfilesTest() {
    OnHttpThread([this] { profiles_->Mount(&router_); });
  }
  ~ProfilesTest() override { EndEarly(); }
  void SetUp() override {
    if (!CpuProfile::Available()) GTEST_SKIP() << "not in this build";
  }
  void EndEarly() {
    OnHttpThread([this] { profiles_->EndEarly(); });
  }
  RawClient Ask(const std::string& path) {
    RawClient client = Connect();
    client.Send("GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    return client;
  }
  static void AwaitRunning(bool running) {
    while (CpuProfile::Running() != running) std::this_thread::yield();
  }

  const std::unique_ptr<Profiles> profiles_ = std::move(Profiles::New()).value();
};

TEST_F(ProfilesTest, RunsOneProfileAtATimeUntilShutdown) {
  RawClient first = Ask("/debug/pprof/profile?seconds=1000");
  AwaitRunning(true);
  const std::string second = Ask("/debug/pprof/profile").ReadAll();
  EXPECT_THAT(second, StartsWith("HTTP/1.1 500 "));
  EXPECT_THAT(second, HasSubstr("\r\nX-Go-Pprof: 1\r\n"));
  EXPECT_THAT(second, HasSubstr("\r\nContent-Type: text/plain; charset=utf-8\r\n"));
  EXPECT_THAT(second, EndsWith("\r\n\r\nCould not enable CPU profiling: "
                               "cpu profiling already in use\n"));
  EndEarly();
  const std::string response = first.ReadAll();
  EXPECT_THAT(response, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(response, HasSubstr("\r\nContent-Type: application/octet-stream\r\n"));
  EXPECT_THAT(response, HasSubstr("\r\nContent-Disposition: attachment; filename=\"profile\"\r\n"));
  EXPECT_THAT(response, HasSubstr("\r\nX-Content-Type-Options: nosniff\r\n"));
  EXPECT_THAT(response.substr(response.find("\r\n\r\n") + 4), StartsWith("\x1f\x8b")) << "gzip";
}

TEST_F(ProfilesTest, ClientDisconnectCancelsItsProfile) {
  {
    const RawClient client = Ask("/debug/pprof/profile?seconds=1000");
    AwaitRunning(true);
  }
  AwaitRunning(false);
}

TEST_F(ProfilesTest, GoRuntimeProfilesAreNotFound) {
  for (const char* path : {"/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/profile/"}) {
    const std::string response = Ask(path).ReadAll();
    EXPECT_THAT(response, StartsWith("HTTP/1.1 404 Not Found\r\n")) << path;
    EXPECT_THAT(response, EndsWith("\r\n\r\nUnknown profile: kvorum has no Go runtime and serves "
                                   "only /debug/pprof/profile\n"));
  }
}

}  // namespace
}  // namespace kvorum::api
