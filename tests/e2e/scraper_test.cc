// Tests scrapers that stop reading /metrics in the middle of a response. log_test.cc covers stalled
// log readers, and tracing_test.cc a stalled collector.

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/e2e/client.h"
#include "tests/e2e/process.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e {
namespace {

constexpr size_t kScrapers = 8;
// Requests per scraper. Their responses, of about 100 KB each, overflow the kernel's socket
// buffers.
constexpr size_t kRequests = 200;

// Pipelines all requests and reads only the start of the first response.
class StuckScraper {
 public:
  explicit StuckScraper(int port) {
    const int small = 4096;
    EXPECT_EQ(setsockopt(fd_, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small)), 0);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    std::string requests;
    for (size_t i = 0; i < kRequests; ++i) requests += "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n";
    EXPECT_EQ(send(fd_, requests.data(), requests.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(requests.size()));
    std::string begin(12, ' ');
    EXPECT_EQ(recv(fd_, begin.data(), begin.size(), MSG_WAITALL), 12);
    EXPECT_EQ(begin, "HTTP/1.1 200");
  }
  ~StuckScraper() { close(fd_); }
  StuckScraper(const StuckScraper&) = delete;
  StuckScraper& operator=(const StuckScraper&) = delete;

 private:
  const int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
};

TEST(ScraperTest, StalledScraperDoesNotBlockAndUsesLittleMemory) {
  const ScratchDir dir;
  Member member({.data_dir = dir.path() + "/data"});
  // The memory baseline: a member with the same workload but no scrapers.
  Member twin({.data_dir = dir.path() + "/twin"});
  Client client(member.endpoint());
  Client client_of_twin(twin.endpoint());
  const auto work = [&] {
    for (int i = 0; i < 50; ++i) {
      for (Client* const to : {&client, &client_of_twin}) {
        ASSERT_TRUE(to->Write({{"key", {.value = std::to_string(i)}}}));
        const auto all = to->ReadAll(0);
        ASSERT_TRUE(all);
        EXPECT_EQ(all->kvs(0).value(), std::to_string(i));
      }
    }
  };
  const auto responses = [&member] {
    return ReadMetric(member.endpoint(), R"(promhttp_metric_handler_requests_total{code="200"})");
  };
  ASSERT_NO_FATAL_FAILURE(work());
  (void)responses();
  const uint64_t before = member.process().ResidentBytes();

  std::vector<std::unique_ptr<StuckScraper>> scrapers;
  while (scrapers.size() < kScrapers) {
    scrapers.push_back(std::make_unique<StuckScraper>(member.options().client_port));
  }
  uint64_t last = responses();
  // Runs the workload, and returns true if only this test received a response meanwhile.
  const auto is_alone = [&] {
    work();
    const uint64_t earlier = std::exchange(last, responses());
    return last == earlier + 1;
  };
  while (!HasFatalFailure() && !is_alone()) {
  }
  EXPECT_LT(last, kScrapers * kRequests) << "all were answered to the end";
  EXPECT_LT(member.process().ResidentBytes(), before + kScrapers * (1 << 20));
  const auto end = std::chrono::steady_clock::now() + ReaderPause();
  while (!HasFatalFailure() && std::chrono::steady_clock::now() < end) EXPECT_TRUE(is_alone());
  EXPECT_LT(member.process().ResidentBytes(),
            twin.process().ResidentBytes() + kScrapers * (1 << 20));
  scrapers.clear();
  work();
}

}  // namespace
}  // namespace kvorum::e2e
