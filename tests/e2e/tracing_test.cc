// Checks the request traces that a collector receives from a real process.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <memory>
#include <string>

#include "proto/rpc.grpc.pb.h"
#include "tests/e2e/process.h"
#include "tests/e2e/rounds.h"
#include "tests/testing/trace_collector.h"

namespace kvorum::e2e {
namespace {

Member::Options Traced(const ScratchDir& dir, const std::string& address) {
  return {.data_dir = dir.path() + "/m",
          .extra_args = {"--enable-distributed-tracing", "--distributed-tracing-address=" + address,
                         "--distributed-tracing-service-name=e2e"}};
}

constexpr char kTraceParent[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

std::unique_ptr<etcdserverpb::KV::Stub> Connect(const std::string& endpoint) {
  return etcdserverpb::KV::NewStub(
      grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials()));
}

// Sets a deadline that is long enough for a busy host but still detects a hung server.
void Limit(grpc::ClientContext* context) {
  context->set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
}

grpc::Status Put(etcdserverpb::KV::Stub* kv, bool traced) {
  grpc::ClientContext context;
  Limit(&context);
  if (traced) context.AddMetadata("traceparent", kTraceParent);
  etcdserverpb::PutRequest request;
  request.set_key("k");
  etcdserverpb::PutResponse response;
  return kv->Put(&context, request, &response);
}

grpc::Status TracedGet(etcdserverpb::KV::Stub* kv, const std::string& key) {
  grpc::ClientContext context;
  Limit(&context);
  context.AddMetadata("traceparent", kTraceParent);
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  etcdserverpb::RangeResponse response;
  return kv->Range(&context, request, &response);
}

TEST(TracingTest, PutHasASpanForEachStage) {
  TraceCollector collector;
  const ScratchDir dir;
  const Member member(Traced(dir, collector.address()));
  ASSERT_TRUE(Put(Connect(member.endpoint()).get(), /*traced=*/true).ok());
  const TraceCollector::Spans spans = collector.AwaitSpan("etcdserverpb.KV/Put");
  const auto find = [&](const char* name) {
    const auto* const span = TraceCollector::Find(spans, name);
    EXPECT_NE(span, nullptr) << name;
    return span == nullptr ? TraceCollector::Span() : *span;
  };
  EXPECT_EQ(spans.size(), 9u);
  const TraceCollector::Span call = find("etcdserverpb.KV/Put");
  EXPECT_EQ(call.parent_span_id(), "\xb7\xad\x6b\x71\x69\x20\x33\x31");
  const TraceCollector::Span put = find("put");
  EXPECT_EQ(put.parent_span_id(), call.span_id());
  EXPECT_EQ(find("send").parent_span_id(), call.span_id());
  uint64_t before = call.start_time_unix_nano();
  for (const char* const name : {"queue", "raft append", "sync", "quorum", "apply", "commit"}) {
    const TraceCollector::Span stage = find(name);
    EXPECT_EQ(stage.parent_span_id(), put.span_id()) << name;
    EXPECT_EQ(stage.trace_id(), call.trace_id());
    EXPECT_GE(stage.start_time_unix_nano(), before) << name;
    EXPECT_GE(stage.end_time_unix_nano(), stage.start_time_unix_nano()) << name;
    before = stage.end_time_unix_nano();
  }
  EXPECT_LE(before, call.end_time_unix_nano());
}

TEST(TracingTest, MemberServesAndStopsWithoutACollector) {
  const ScratchDir dir;
  Member member(Traced(dir, "127.0.0.1:" + std::to_string(FreePort())));
  const auto kv = Connect(member.endpoint());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Put(kv.get(), /*traced=*/true).ok());
  member.process().Signal(SIGTERM);
  EXPECT_EQ(member.process().Wait(), 128 + SIGTERM);
  EXPECT_TRUE(member.process().WaitForOutput("dropped trace spans"));
}

TEST(TracingTest, UnresponsiveCollectorDoesNotBlockAndUsesLittleMemory) {
  TraceCollector collector;
  const ScratchDir dir;
  Member member(Traced(dir, collector.address()));
  const auto kv = Connect(member.endpoint());
  const std::string key(64 << 10, 'k');  // The trace includes the key.
  ASSERT_TRUE(TracedGet(kv.get(), key).ok());
  const size_t spans_of_get = collector.AwaitSpan("etcdserverpb.KV/Range").size();
  const auto dropped = [&member] {
    return ReadMetric(member.endpoint(), "kvorum_trace_spans_dropped_total");
  };

  collector.SetSilent(true);
  const uint64_t before = member.process().ResidentBytes();
  const auto end = std::chrono::steady_clock::now() + ReaderPause();
  size_t gets = 1;
  while (dropped() < 100 || std::chrono::steady_clock::now() < end) {
    for (int i = 0; i < 50; ++i, ++gets) {
      ASSERT_TRUE(TracedGet(kv.get(), key).ok());
      ASSERT_TRUE(Put(kv.get(), /*traced=*/false).ok());
    }
  }
  EXPECT_LT(member.process().ResidentBytes(), before + (64 << 20));

  collector.SetSilent(false);
  const size_t all = gets * spans_of_get;
  const auto sent_or_counted = [&] { return collector.spans().size() + dropped(); };
  const auto latest = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (sent_or_counted() < all && std::chrono::steady_clock::now() < latest) {
    ASSERT_TRUE(Put(kv.get(), /*traced=*/false).ok());
  }
  EXPECT_EQ(sent_or_counted(), all);
}

}  // namespace
}  // namespace kvorum::e2e
