#include "api/tracing/span_exporter.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "api/tracing/otlp.h"
#include "base/metrics/metrics.h"
#include "tests/testing/trace_collector.h"

namespace kvorum::api {
namespace {

uint64_t Dropped() {
  return metrics::Default().AddCounter("kvorum_trace_spans_dropped_total", "").value();
}

EndedSpans Spans(size_t count, const std::string& name = "s") {
  EndedSpans spans{.trace = {.high = 1, .low = 1}};
  spans.spans.resize(count);
  for (Span& span : spans.spans) {
    span.name = name;
    span.id = 1;
  }
  return spans;
}

// A local port that refuses connections, because it is bound but not listening.
class ClosedPort {
 public:
  ClosedPort() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t length = sizeof(address);
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), length), 0);
    EXPECT_EQ(getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &length), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~ClosedPort() { close(fd_); }
  const std::string& address() const { return address_; }

 private:
  const int fd_;
  std::string address_;
};

class SpanExporterTest : public ::testing::Test {
 protected:
  SpanExporter::Options Options() {
    SpanExporter::Options options;
    options.settings.address = collector_.address();
    options.settings.service_name = "test";
    options.interval = std::chrono::milliseconds(1);
    options.timeout = std::chrono::minutes(1);
    options.stop_timeout = std::chrono::minutes(1);
    return options;
  }
  TraceCollector collector_;
  const uint64_t dropped_before_ = Dropped();
};

TEST_F(SpanExporterTest, ExportsWithoutAnExplicitFlush) {
  SpanExporter exporter(Options());
  exporter.Take(Spans(2, "first"));
  EXPECT_EQ(collector_.AwaitSpan("first").size(), 2u);
  EXPECT_EQ(collector_.resource(), (std::map<std::string, std::string>{{"service.name", "test"}}));
  exporter.Take(Spans(1, "second"));
  EXPECT_EQ(collector_.AwaitSpan("second").size(), 3u);
  EXPECT_EQ(Dropped(), dropped_before_);
}

TEST_F(SpanExporterTest, StopFlushesQueuedSpans) {
  SpanExporter::Options options = Options();
  options.interval = std::chrono::hours(1);
  options.batch_bytes = 1000;  // Forces several batches.
  SpanExporter exporter(options);
  for (int i = 0; i < 100; ++i) exporter.Take(Spans(1));
  exporter.Stop();
  EXPECT_EQ(collector_.spans().size(), 100u);
  exporter.Take(Spans(3));
  EXPECT_EQ(Dropped(), dropped_before_ + 3);
}

TEST_F(SpanExporterTest, UnresponsiveCollectorOnlyLosesSpans) {
  collector_.SetSilent(true);
  SpanExporter::Options options = Options();
  options.queue_bytes = 100'000;
  options.batch_bytes = 10'000;
  SpanExporter exporter(options);
  constexpr size_t kCalls = 10'000;
  for (size_t i = 0; i < kCalls; ++i) exporter.Take(Spans(1));
  // Every span that is neither queued nor in flight is dropped.
  const uint64_t dropped = Dropped() - dropped_before_;
  EXPECT_GT(dropped, kCalls - 110'000 / sizeof(Span));
  EXPECT_LT(dropped, kCalls);
  collector_.SetSilent(false);
  exporter.Stop();
  // The batch in flight has failed, and the queued spans have arrived.
  const uint64_t dropped_in_all = Dropped() - dropped_before_;
  EXPECT_LE(dropped_in_all, dropped + 10'000 / sizeof(Span) + 1);
  EXPECT_EQ(collector_.spans().size(), kCalls - dropped_in_all);
}

TEST_F(SpanExporterTest, StopTimesOutOnAnUnresponsiveCollector) {
  collector_.SetSilent(true);
  SpanExporter::Options options = Options();
  options.batch_bytes = 1000;
  options.stop_timeout = std::chrono::milliseconds(1);
  SpanExporter exporter(options);
  for (int i = 0; i < 100; ++i) exporter.Take(Spans(1));
  exporter.Stop();
  EXPECT_EQ(Dropped(), dropped_before_ + 100);
}

TEST_F(SpanExporterTest, UnreachableCollectorDoesNotBlockStop) {
  const ClosedPort port;
  SpanExporter::Options options = Options();
  options.settings.address = port.address();
  SpanExporter exporter(options);
  exporter.Take(Spans(5));
  exporter.Stop();
  EXPECT_EQ(Dropped(), dropped_before_ + 5);
}

// Returns RESOURCE_EXHAUSTED with a RetryInfo, encoded without the exporter's message definitions.
grpc::Status Throttled(char seconds) {
  const std::string type = "type.googleapis.com/google.rpc.RetryInfo";
  const std::string any = "\x0a\x28" + type + "\x12\x04\x0a\x02\x08" + seconds;
  return {grpc::StatusCode::RESOURCE_EXHAUSTED, "busy", "\x08\x08\x1a\x30" + any};
}

TEST(MinRetryDelayTest, FollowsOtlp) {
  std::vector<int> retried;
  for (int code = 1; code <= 16; ++code) {
    if (MinRetryDelay({static_cast<grpc::StatusCode>(code), "", "garbage"}))
      retried.push_back(code);
  }
  EXPECT_EQ(retried, (std::vector<int>{1, 4, 10, 11, 14, 15}));
  EXPECT_EQ(MinRetryDelay(Throttled(7)), Duration(std::chrono::seconds(7)));
}

TEST_F(SpanExporterTest, RetriesTransientFailures) {
  collector_.FailOnce({grpc::StatusCode::UNAVAILABLE, "restarting"});
  collector_.FailOnce(Throttled(0));
  SpanExporter::Options options = Options();
  options.first_backoff = std::chrono::milliseconds(1);
  SpanExporter exporter(options);
  exporter.Take(Spans(2));
  EXPECT_EQ(collector_.AwaitSpan("s").size(), 2u);
  EXPECT_EQ(Dropped(), dropped_before_);
}

TEST_F(SpanExporterTest, DropsABatchAfterAPermanentFailureOrBeyondTheRetryLimit) {
  collector_.FailOnce({grpc::StatusCode::RESOURCE_EXHAUSTED, "too large"});
  collector_.FailOnce(Throttled(120));
  SpanExporter::Options options = Options();
  options.batch_bytes = 1;
  SpanExporter exporter(options);
  for (const char* const name : {"refused", "throttled", "accepted"}) exporter.Take(Spans(1, name));
  EXPECT_EQ(collector_.AwaitSpan("accepted").size(), 1u);
  EXPECT_EQ(Dropped(), dropped_before_ + 2);
}

TEST_F(SpanExporterTest, CountsRejectedSpans) {
  collector_.Reject(2);
  SpanExporter exporter(Options());
  exporter.Take(Spans(5));
  exporter.Stop();
  EXPECT_EQ(Dropped(), dropped_before_ + 2);
  collector_.Reject(-7);  // An invalid count.
}

}  // namespace
}  // namespace kvorum::api
