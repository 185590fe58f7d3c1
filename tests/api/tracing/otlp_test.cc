#include "api/tracing/otlp.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvorum::api {
namespace {

using std::chrono::nanoseconds;

const ClockPair kClocks = {.now = TimePoint(nanoseconds(1000)),
                           .wall_now = WallTime(nanoseconds(5'000'001'000))};

TEST(OtlpTest, EncodesSpansOfAllTracesInOneRequest) {
  Span call;
  call.name = "etcdserverpb.KV/Put";
  call.id = 0x0102030405060708;
  call.parent = 0xf0;
  call.begin = TimePoint(nanoseconds(300));
  call.end = TimePoint(nanoseconds(700));
  call.attributes = {{"text", "a"}, {"number", int64_t{-1}}, {"flag", true}, {"key", "\xff"}};
  call.is_call = true;
  call.has_remote_parent = true;
  call.error = "down";
  Span step;
  step.name = "step";
  step.id = 9;
  const std::vector<EndedSpans> traces = {
      {.trace = {.high = 0x0a, .low = 0x0b}, .spans = {call, step}},
      {.trace = {}, .spans = {step}}};
  const otlp::ExportTraceServiceRequest request =
      ToOtlp(traces, {.service_name = "s", .instance_id = "i"}, kClocks);

  ASSERT_EQ(request.resource_spans_size(), 1);
  const otlp::ResourceSpans& all = request.resource_spans(0);
  ASSERT_EQ(all.resource().attributes_size(), 2);
  EXPECT_EQ(all.resource().attributes(0).key(), "service.name");
  EXPECT_EQ(all.resource().attributes(0).value().string_value(), "s");
  EXPECT_EQ(all.resource().attributes(1).key(), "service.instance.id");
  ASSERT_EQ(all.scope_spans_size(), 1);
  EXPECT_EQ(all.scope_spans(0).scope().name(), "kvorum");
  ASSERT_EQ(all.scope_spans(0).spans_size(), 3);

  const otlp::Span& first = all.scope_spans(0).spans(0);
  EXPECT_EQ(first.trace_id(), std::string(7, '\0') + '\x0a' + std::string(7, '\0') + '\x0b');
  EXPECT_EQ(first.span_id(), "\x01\x02\x03\x04\x05\x06\x07\x08");
  EXPECT_EQ(first.parent_span_id(), std::string(7, '\0') + '\xf0');
  EXPECT_EQ(first.kind(), otlp::Span::SPAN_KIND_SERVER);
  EXPECT_EQ(first.start_time_unix_nano(), 5'000'000'300u);
  EXPECT_EQ(first.end_time_unix_nano(), 5'000'000'700u);
  EXPECT_EQ(first.flags(), 0x301u);
  EXPECT_EQ(first.status().code(), otlp::Status::STATUS_CODE_ERROR);
  EXPECT_EQ(first.status().message(), "down");
  ASSERT_EQ(first.attributes_size(), 4);
  EXPECT_EQ(first.attributes(0).value().string_value(), "a");
  EXPECT_EQ(first.attributes(1).value().int_value(), -1);
  EXPECT_TRUE(first.attributes(2).value().bool_value());
  EXPECT_EQ(first.attributes(3).value().bytes_value(), "\xff") << "no text, so not as one";

  const otlp::Span& second = all.scope_spans(0).spans(1);
  EXPECT_EQ(second.kind(), otlp::Span::SPAN_KIND_INTERNAL);
  EXPECT_TRUE(second.parent_span_id().empty());
  EXPECT_EQ(second.flags(), 0x101u);
  EXPECT_FALSE(second.has_status());
}

}  // namespace
}  // namespace kvorum::api
