#include "api/tracing/call_trace.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/tracing/operation_spans.h"

namespace kvorum::api {
namespace {

struct KeptSpans : SpanSink {
  void Take(EndedSpans spans) override { batches.push_back(std::move(spans)); }
  std::vector<EndedSpans> batches;
};

std::map<std::string, Span::Value> AttributesOf(const Span& span) {
  std::map<std::string, Span::Value> attributes;
  for (const auto& [key, value] : span.attributes) attributes.emplace(key, value);
  return attributes;
}

class CallTraceTest : public ::testing::Test {
 protected:
  std::unique_ptr<CallTrace> Begin(bool is_stream = false) {
    return std::make_unique<CallTrace>(&sink_, CallTrace::Options{.trace = {.high = 1, .low = 2},
                                                                  .parent = 3,
                                                                  .method = "etcdserverpb.KV/Put",
                                                                  .is_stream = is_stream});
  }
  // Finishes a unary RPC's trace and returns its spans. The RPC's own span is last.
  std::vector<Span> End(CallTrace* trace, const grpc::Status& status = {}) {
    trace->End(status, SystemClock().Now());
    EXPECT_EQ(sink_.batches.size(), 1u);
    return sink_.batches.front().spans;
  }
  KeptSpans sink_;
};

TEST_F(CallTraceTest, StepsAreChildSpansOfTheRpc) {
  const auto trace = Begin();
  {
    const OpenSpan outer(trace.get(), "outer");
    const OpenSpan inner(trace.get(), "inner", outer.id());
  }
  const std::vector<Span> spans = End(trace.get());
  ASSERT_EQ(spans.size(), 4u);
  const Span& call = spans[3];
  EXPECT_EQ(sink_.batches[0].trace, (TraceId{.high = 1, .low = 2}));
  EXPECT_EQ(call.name, "etcdserverpb.KV/Put");
  EXPECT_EQ(call.parent, 3u);
  EXPECT_TRUE(call.has_remote_parent);
  EXPECT_EQ(spans[0].name, "inner");
  EXPECT_EQ(spans[0].parent, spans[1].id);
  EXPECT_EQ(spans[1].parent, call.id);
  EXPECT_EQ(spans[2].name, "send");
  EXPECT_EQ(spans[2].parent, call.id);
  std::set<SpanId> ids;
  for (const Span& span : spans) {
    ids.insert(span.id);
    EXPECT_LE(call.begin, span.begin);
    EXPECT_LE(span.begin, span.end);
    EXPECT_LE(span.end, call.end);
  }
  EXPECT_EQ(ids.size(), 4u);
  EXPECT_FALSE(ids.contains(0));
}

TEST_F(CallTraceTest, RecordsNothingWithoutATrace) {
  OpenSpan span(nullptr, "outer");
  EXPECT_FALSE(span);
  EXPECT_EQ(span.id(), 0u);
  EXPECT_EQ(WriteSpan::Open(nullptr, {}), nullptr);
  WatchSpans watches(nullptr);
  watches.OnCreate({});
  watches.OnResponse({.created = true});
}

TEST_F(CallTraceTest, OnlyServerFaultsAreErrors) {
  const auto trace = Begin();
  const std::vector<Span> spans =
      End(trace.get(), grpc::Status(grpc::StatusCode::UNAVAILABLE, "no leader"));
  EXPECT_EQ(spans.back().error, "no leader");
  EXPECT_EQ(AttributesOf(spans.back())["rpc.response.status_code"], Span::Value("UNAVAILABLE"));
  sink_.batches.clear();
  const auto other = Begin();
  EXPECT_EQ(End(other.get(), grpc::Status(grpc::StatusCode::NOT_FOUND, "x")).back().error,
            std::nullopt);
}

TEST_F(CallTraceTest, StreamSpansAreExportedBeforeTheStreamCloses) {
  const auto trace = Begin(/*is_stream=*/true);
  {
    const OpenSpan span = OpenLeaseRenewal(trace.get(), 7);
  }
  ASSERT_EQ(sink_.batches.size(), 1u);
  EXPECT_EQ(AttributesOf(sink_.batches[0].spans.at(0))["id"], Span::Value(int64_t{7}));
  trace->End(grpc::Status::OK, {});
  ASSERT_EQ(sink_.batches.size(), 2u);
  EXPECT_EQ(sink_.batches[1].spans.size(), 1u);
  EXPECT_EQ(sink_.batches[0].spans[0].parent, sink_.batches[1].spans[0].id);
}

TEST_F(CallTraceTest, TruncatesLongStringsAtCharacterBoundaries) {
  const auto trace = Begin();
  {
    OpenSpan span(trace.get(), "x");
    span.Set("plain", std::string(5000, 'a'));
    span.Set("wide", "a" + std::string(5000, '\xc3'));  // Invalid UTF-8.
    std::string euros;
    for (int i = 0; i < 1000; ++i) euros += "\xe2\x82\xac";
    span.Set("euros", euros);
  }
  auto attributes = AttributesOf(End(trace.get()).front());
  EXPECT_EQ(std::get<std::string>(attributes["plain"]).size(), Span::kMaxTextBytes);
  EXPECT_LE(std::get<std::string>(attributes["wide"]).size(), Span::kMaxTextBytes);
  EXPECT_EQ(std::get<std::string>(attributes["euros"]).size(), Span::kMaxTextBytes / 3 * 3);
}

TEST_F(CallTraceTest, TimedStagesAreChildSpansOfTheWrite) {
  const auto trace = Begin();
  etcdserverpb::InternalRaftRequest request;
  request.mutable_put()->set_key("k");
  {
    const auto write = WriteSpan::Open(trace.get(), request);
    const auto at = [](int n) { return TimePoint(std::chrono::seconds(n)); };
    write->times = {.waits = at(1), .logged = at(2), .write_begun = at(3), .done = at(9)};
  }
  const std::vector<Span> spans = End(trace.get());
  ASSERT_EQ(spans.size(), 5u);  // Includes the "send" span and the RPC's span.
  EXPECT_EQ(spans[0].name, "queue");
  EXPECT_EQ(spans[1].name, "raft append");
  EXPECT_EQ(spans[2].name, "put");
  EXPECT_EQ(AttributesOf(spans[2])["key"], Span::Value("k"));
  EXPECT_EQ(spans[0].parent, spans[2].id);
  EXPECT_EQ(spans[0].end, spans[1].begin);
}

TEST_F(CallTraceTest, ASyncAfterTheCommitIsNoStageOfTheWrite) {
  const auto trace = Begin();
  const auto at = [](int n) { return TimePoint(std::chrono::seconds(n)); };
  etcdserverpb::InternalRaftRequest request;
  request.mutable_put()->set_key("k");
  WriteSpan::Open(trace.get(), request)->times = {
      .logged = at(1), .write_begun = at(2), .synced = at(4), .committed = at(3)};
  const std::vector<Span> spans = End(trace.get());
  ASSERT_EQ(spans.size(), 4u);
  EXPECT_EQ(spans[0].name, "quorum");
  EXPECT_EQ(spans[0].begin, at(1));
  EXPECT_EQ(spans[0].end, at(3));
}

TEST_F(CallTraceTest, WatchSpanLastsUntilCancellationOrStreamClose) {
  const auto trace = Begin(/*is_stream=*/true);
  {
    WatchSpans watches(trace.get());
    etcdserverpb::WatchCreateRequest request;
    for (const char* key : {"a", "refused", "b"}) {
      request.set_key(key);
      watches.OnCreate(request);
    }
    watches.OnResponse({.watch_id = 0, .created = true});
    EXPECT_EQ(sink_.batches.size(), 0u);
    watches.OnResponse({.watch_id = -1, .created = true, .canceled = true});
    EXPECT_EQ(sink_.batches.size(), 1u);
    watches.OnResponse({.watch_id = 1, .created = true});
    watches.OnResponse({.watch_id = 1});  // events
    watches.OnResponse({.watch_id = 1, .canceled = true});
    ASSERT_EQ(sink_.batches.size(), 2u);
    EXPECT_EQ(AttributesOf(sink_.batches[1].spans[0])["key"], Span::Value("b"));
  }
  ASSERT_EQ(sink_.batches.size(), 3u);
  EXPECT_EQ(AttributesOf(sink_.batches[2].spans[0])["key"], Span::Value("a"));
}

}  // namespace
}  // namespace kvorum::api
