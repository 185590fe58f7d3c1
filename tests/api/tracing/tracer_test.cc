#include "api/tracing/tracer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/testing/trace_collector.h"

namespace kvorum::api {
namespace {

using Texts = std::map<std::string, std::string>;

constexpr char kTraceParent[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
constexpr char kTraceBytes[] = "\x0a\xf7\x65\x19\x16\xcd\x43\xdd\x84\x48\xeb\x21\x1c\x80\x31\x9c";
constexpr char kParentBytes[] = "\xb7\xad\x6b\x71\x69\x20\x33\x31";

class TracerTest : public FrontEndTest {
 protected:
  void SetUp() override {
    server_.settings.tracing = {.enabled = true,
                                .address = collector_.address(),
                                .service_name = "test",
                                .instance_id = "m1",
                                .sampled_per_million = sampled_per_million_};
    FrontEndTest::SetUp();
    kv_ = etcdserverpb::KV::NewStub(NewChannel());
  }
  grpc::Status Put(const std::string& key, const std::string& trace_parent = "") {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    if (!trace_parent.empty()) context.AddMetadata("traceparent", trace_parent);
    return kv_->Put(&context, request, &response);
  }

  uint32_t sampled_per_million_ = 0;
  TraceCollector collector_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

class EveryCallTest : public TracerTest {
 protected:
  EveryCallTest() { sampled_per_million_ = 1'000'000; }
};

TEST_F(TracerTest, ACallContinuesTheTraceOfItsClient) {
  ASSERT_TRUE(Put("k", kTraceParent).ok());
  const TraceCollector::Spans spans = collector_.AwaitSpan("etcdserverpb.KV/Put");
  const auto* const call = TraceCollector::Find(spans, "etcdserverpb.KV/Put");
  ASSERT_NE(call, nullptr);
  EXPECT_EQ(call->trace_id(), kTraceBytes);
  EXPECT_EQ(call->parent_span_id(), kParentBytes);
  EXPECT_EQ(call->kind(), otlp_test::Span::SPAN_KIND_SERVER);
  EXPECT_EQ(TraceCollector::TextsOf(call->attributes()),
            (Texts{{"rpc.method", "etcdserverpb.KV/Put"},
                   {"rpc.system.name", "grpc"},
                   {"rpc.response.status_code", "OK"},
                   {"server.address", "127.0.0.1"},
                   {"server.port", address().substr(address().find(':') + 1)}}));
  const auto* const put = TraceCollector::Find(spans, "put");
  ASSERT_NE(put, nullptr);
  EXPECT_EQ(put->trace_id(), kTraceBytes);
  EXPECT_EQ(put->parent_span_id(), call->span_id());
  EXPECT_EQ(TraceCollector::TextsOf(put->attributes()), (Texts{{"key", "k"}}));
  EXPECT_EQ(collector_.resource(),
            (Texts{{"service.name", "test"}, {"service.instance.id", "m1"}}));
}

TEST_F(TracerTest, EverySpanKeepsTheTraceStateOfItsClient) {
  etcdserverpb::PutRequest request;
  request.set_key("k");
  etcdserverpb::PutResponse response;
  grpc::ClientContext context;
  context.AddMetadata("traceparent", kTraceParent);
  context.AddMetadata("tracestate", "a=1, b=2");
  context.AddMetadata("tracestate", "c=3");
  ASSERT_TRUE(kv_->Put(&context, request, &response).ok());
  const TraceCollector::Spans spans = collector_.AwaitSpan("etcdserverpb.KV/Put");
  ASSERT_GT(spans.size(), 1u);
  for (const auto& span : spans) EXPECT_EQ(span.trace_state(), "a=1,b=2,c=3") << span.name();
}

TEST(TraceStateTest, AMalformedHeaderIsDiscarded) {
  EXPECT_EQ(NormalizeTraceState(" a= x y ,,\t1t@s=~"), "a= x y,1t@s=~");
  std::string full = "k=v";
  for (int i = 1; i < 32; ++i) full += ",k" + std::to_string(i) + "=v";
  EXPECT_EQ(NormalizeTraceState(full), full);
  EXPECT_EQ(NormalizeTraceState(full + ",more=v"), "");
  EXPECT_EQ(NormalizeTraceState("a=" + std::string(257, 'v')), "");
  for (const char* const bad :
       {"a", "a=", "=1", "A=1", "1=1", "t@1=1", "a=1=2", "a=\xff", "a=1,a=2"}) {
    EXPECT_EQ(NormalizeTraceState(std::string("ok=1,") + bad), "") << bad;
  }
}

TEST_F(TracerTest, OtherRequestsAreNotTracedAtRateZero) {
  std::string unsampled = kTraceParent;
  unsampled.back() = '0';
  ASSERT_TRUE(Put("a").ok());
  ASSERT_TRUE(Put("b", unsampled).ok());
  ASSERT_TRUE(Put("c", "malformed").ok());
  ASSERT_TRUE(Put("d", kTraceParent).ok());
  TearDown();  // Flushes all spans.
  front_end_.reset();
  int puts = 0;
  for (const auto& span : collector_.spans()) {
    if (span.name() != "put") continue;
    ++puts;
    EXPECT_EQ(TraceCollector::TextsOf(span.attributes()), (Texts{{"key", "d"}}));
  }
  EXPECT_EQ(puts, 1);
}

TEST_F(EveryCallTest, SkipsRequestsThatTheClientDidNotSample) {
  std::string unsampled = kTraceParent;
  unsampled.back() = '0';
  ASSERT_TRUE(Put("a").ok());
  ASSERT_TRUE(Put("b", unsampled).ok());
  ASSERT_TRUE(Put("c", "malformed").ok());
  TearDown();
  front_end_.reset();
  std::string keys;
  for (const auto& span : collector_.spans()) {
    if (span.name() == "put") keys += TraceCollector::TextsOf(span.attributes())["key"];
    if (span.name() == "etcdserverpb.KV/Put") {
      EXPECT_TRUE(span.parent_span_id().empty());
    }
  }
  EXPECT_EQ(keys, "ac");
}

TEST_F(EveryCallTest, ReadHasWaitAndReadSpans) {
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  request.set_limit(3);
  etcdserverpb::RangeResponse response;
  grpc::ClientContext context;
  ASSERT_TRUE(kv_->Range(&context, request, &response).ok());
  const TraceCollector::Spans spans = collector_.AwaitSpan("etcdserverpb.KV/Range");
  const auto* const range = TraceCollector::Find(spans, "range");
  ASSERT_NE(range, nullptr);
  EXPECT_EQ(TraceCollector::TextsOf(range->attributes()), (Texts{{"range_begin", "k"},
                                                                 {"range_end", ""},
                                                                 {"rev", "0"},
                                                                 {"limit", "3"},
                                                                 {"count_only", "false"},
                                                                 {"keys_only", "false"}}));
  for (const char* const name : {"read index", "read"}) {
    const auto* const step = TraceCollector::Find(spans, name);
    ASSERT_NE(step, nullptr) << name;
    EXPECT_EQ(step->parent_span_id(), range->span_id());
  }
}

TEST_F(EveryCallTest, TracesAStreamAndItsRenewals) {
  const auto lease = etcdserverpb::Lease::NewStub(NewChannel());
  grpc::ClientContext context;
  const auto stream = lease->LeaseKeepAlive(&context);
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(5);
  etcdserverpb::LeaseKeepAliveResponse response;
  ASSERT_TRUE(stream->Write(request));
  ASSERT_TRUE(stream->Read(&response));
  const auto renewal = collector_.AwaitSpan("lease_renew");
  ASSERT_EQ(renewal.size(), 1u) << "the stream is still open";
  EXPECT_EQ(TraceCollector::TextsOf(renewal[0].attributes()), (Texts{{"id", "5"}}));
  stream->WritesDone();
  ASSERT_TRUE(stream->Finish().ok());
  const auto spans = collector_.AwaitSpan("etcdserverpb.Lease/LeaseKeepAlive");
  ASSERT_EQ(spans.size(), 2u);
  EXPECT_EQ(spans[0].parent_span_id(), spans[1].span_id());
}

}  // namespace
}  // namespace kvorum::api
