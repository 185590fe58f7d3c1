// Tests the front end's metrics and the ports that serve them.

#include "base/metrics/metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <string>

#include "api/rpc/call_metrics.h"
#include "proto/relay.pb.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http_get.h"
#include "tests/testing/captured_log.h"

namespace kvorum::api {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// Returns the value of each series. Other tests in this process update the same counters.
std::map<std::string, double> Values() {
  std::istringstream lines(metrics::Default().Text());
  std::map<std::string, double> values;
  for (std::string line; std::getline(lines, line);) {
    const size_t blank = line.rfind(' ');
    if (!line.starts_with('#')) values[line.substr(0, blank)] = std::stod(line.substr(blank + 1));
  }
  return values;
}

class MetricsTest : public FrontEndTest {
 protected:
  grpc::Status Put(const std::string& key, const std::string& version = "") {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    grpc::ClientContext context;
    if (!version.empty()) context.AddMetadata("client-api-version", version);
    return kv_->Put(&context, request, &response_);
  }
  // Returns the change of a series since the test began.
  double Change(const std::string& series) { return Values()[series] - before_[series]; }

  std::map<std::string, double> before_ = Values();
  etcdserverpb::PutResponse response_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;

 private:
  void SetUp() override {
    FrontEndTest::SetUp();
    kv_ = etcdserverpb::KV::NewStub(NewChannel());
  }
};

std::string PutSeries(const std::string& name, const std::string& code = "") {
  return name + "{" + (code.empty() ? "" : "grpc_code=\"" + code + "\",") +
         "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}";
}

TEST_F(MetricsTest, CallsAreCountedByMethodAndCode) {
  ASSERT_TRUE(Put("a").ok());
  const size_t sent_bytes = response_.ByteSizeLong();
  ASSERT_FALSE(Put("").ok());
  EXPECT_EQ(Change(PutSeries("grpc_server_started_total")), 2);
  EXPECT_EQ(Change(PutSeries("grpc_server_msg_received_total")), 2);
  EXPECT_EQ(Change(PutSeries("grpc_server_msg_sent_total")), 2) << "an error is one, too";
  EXPECT_EQ(Change(PutSeries("grpc_server_handled_total", "OK")), 1);
  EXPECT_EQ(Change(PutSeries("grpc_server_handled_total", "InvalidArgument")), 1);
  EXPECT_EQ(Change("etcd_network_client_grpc_received_bytes_total"), 3);  // key "a": tag, size, a
  EXPECT_EQ(Change("etcd_network_client_grpc_sent_bytes_total"), sent_bytes);
}

TEST_F(MetricsTest, OnlyEtcdsRpcsFailWithTheCodesOfEtcdsAlert) {
  const MethodMetrics own(kvorumpb::RelayRequest::descriptor()->file()->service(0)->full_name(),
                          "Ask");
  own.OnHandled(grpc::UNAVAILABLE, own.Begin());
  own.OnHandled(grpc::OK, own.Begin());
  const std::string labels =
      R"(,grpc_method="Ask",grpc_service="kvorumpb.Relay",grpc_type="unary"})";
  EXPECT_EQ(Change(R"(grpc_server_handled_total{grpc_code="kvorum:Unavailable")" + labels), 1);
  EXPECT_EQ(Change(R"(grpc_server_handled_total{grpc_code="Unavailable")" + labels), 0);
  EXPECT_EQ(Change(R"(grpc_server_handled_total{grpc_code="OK")" + labels), 1);

  const MethodMetrics put("etcdserverpb.KV", "Put");
  put.OnHandled(grpc::UNAVAILABLE, put.Begin());
  EXPECT_EQ(Change(PutSeries("grpc_server_handled_total", "Unavailable")), 1);
}

TEST_F(MetricsTest, ExportsSeriesForUnusedMethods) {
  const auto values = Values();
  EXPECT_TRUE(values.contains(
      "grpc_server_handled_total{grpc_code=\"Unauthenticated\",grpc_method=\"AuthEnable\","
      "grpc_service=\"etcdserverpb.Auth\",grpc_type=\"unary\"}"));
  EXPECT_TRUE(
      values.contains("grpc_server_started_total{grpc_method=\"Snapshot\","
                      "grpc_service=\"etcdserverpb.Maintenance\",grpc_type=\"server_stream\"}"));
  EXPECT_TRUE(
      values.contains("grpc_server_started_total{grpc_method=\"Watch\","
                      "grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"}"));
}

TEST_F(MetricsTest, RejectedMessagesCountAsStreamFailures) {
  const std::string message = "\"msg\":\"failed to receive watch request from gRPC stream\"";
  const std::string lines = LogOf(
      [&] {
        const auto watch = etcdserverpb::Watch::NewStub(NewChannel());
        grpc::ClientContext context;
        const auto stream = watch->Watch(&context);
        etcdserverpb::WatchRequest request;
        request.mutable_create_request()->set_key(std::string(3 << 20, 'x'));
        stream->Write(request);
        EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
      },
      message);
  EXPECT_THAT(lines,
              HasSubstr(message + ",\"error\":\"rpc error: code = ResourceExhausted desc = grpc: "
                                  "received message larger than max ("));
  EXPECT_EQ(Change("etcd_network_server_stream_failures_total{API=\"watch\",Type=\"receive\"}"), 1);
}

TEST_F(MetricsTest, StreamsClosedByClientsAreNotFailures) {
  const auto lease = etcdserverpb::Lease::NewStub(NewChannel());
  grpc::ClientContext context;
  const auto stream = lease->LeaseKeepAlive(&context);
  stream->Write(etcdserverpb::LeaseKeepAliveRequest());
  etcdserverpb::LeaseKeepAliveResponse response;
  ASSERT_TRUE(stream->Read(&response));
  context.TryCancel();
  stream->Finish();
  EXPECT_FALSE(Values().contains(
      "etcd_network_server_stream_failures_total{API=\"lease-keepalive\",Type=\"receive\"}"));
}

TEST_F(MetricsTest, RequestsRejectedBeforeTheHandlerAreNotCounted) {
  server_.version_known = false;
  ASSERT_FALSE(Put("a").ok());
  EXPECT_EQ(Change(PutSeries("grpc_server_started_total")), 0);
  EXPECT_EQ(
      Change("etcd_server_client_requests_total{client_api_version=\"unknown\",type=\"unary\"}"),
      0);
}

// Must run before the next test, which exhausts the number of distinct version labels.
TEST_F(MetricsTest, LongVersionsAreNotKept) {
  const std::string of = "etcd_server_client_requests_total{client_api_version=\"";
  const std::string longest(kClientVersionBytes, 'v');
  ASSERT_TRUE(Put("a", longest).ok());
  ASSERT_TRUE(Put("a", longest + "v").ok());
  EXPECT_EQ(Change(of + longest + "\",type=\"unary\"}"), 1);
  EXPECT_EQ(Change(of + "other\",type=\"unary\"}"), 1);
}

TEST_F(MetricsTest, BoundsTheNumberOfClientVersionLabels) {
  const std::string of = "etcd_server_client_requests_total{client_api_version=\"";
  for (size_t i = 0; i < 2 * kClientVersionsMax; ++i) {
    ASSERT_TRUE(Put("a", "made-up-" + std::to_string(i)).ok());
  }
  const auto values = Values();
  const auto shown = std::count_if(values.begin(), values.end(),
                                   [&](const auto& one) { return one.first.starts_with(of); });
  EXPECT_LE(static_cast<size_t>(shown), 2 * (kClientVersionsMax + 1));
  EXPECT_GE(Change(of + "other\",type=\"unary\"}"), kClientVersionsMax);
}

TEST_F(MetricsTest, AreServedOnTheClientPort) {
  const std::string response = HttpGet(address(), "/metrics");
  EXPECT_THAT(response, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(response,
              HasSubstr("text/plain; version=0.0.4; charset=utf-8; escaping=underscores"));
  EXPECT_THAT(response, HasSubstr("\nkvorum_build_info{"));
  EXPECT_THAT(response, HasSubstr("\netcd_server_has_leader 1\n")) << "the member's own word";
  EXPECT_THAT(response, HasSubstr("\nprocess_open_fds "));
}

// Tests the metrics port before the client port is served.
class MetricsPortTest : public ::testing::Test {
 protected:
  std::string Get(const std::string& path) {
    return HttpGet(front_end_->metrics_addresses().front(), path);
  }

  FakeServer server_;

 private:
  void SetUp() override {
    FrontEndOptions options;
    options.client_urls = {"http://127.0.0.1:0"};
    options.metrics_urls = {"http://127.0.0.1:0"};
    auto front_end = FrontEnd::Listen(options);
    ASSERT_TRUE(front_end.ok()) << front_end.status();
    front_end_ = *std::move(front_end);
    front_end_->ServeMetrics(&server_);
  }
  void TearDown() override {
    if (front_end_ == nullptr) return;
    front_end_->Shutdown(Duration::zero());
    front_end_->Join();
  }

  std::unique_ptr<FrontEnd> front_end_;
};

TEST_F(MetricsPortTest, RespondsBeforeTheMemberIsReady) {
  EXPECT_THAT(Get("/livez"), StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(Get("/metrics"), HasSubstr("\netcd_server_has_leader 1\n"));
  server_.leader = false;
  EXPECT_THAT(Get("/health"), HasSubstr(R"("reason":"RAFT NO LEADER")"));
  const std::string version = Get("/version");
  EXPECT_THAT(version, StartsWith("HTTP/1.1 404"));
  EXPECT_THAT(version, Not(HasSubstr("Access-Control")));
}

TEST_F(MetricsPortTest, ChecksAreCounted) {
  std::map<std::string, double> before = Values();
  server_.learner = true;
  Get("/readyz");
  Get("/health");
  std::map<std::string, double> after = Values();
  const std::string failed =
      "etcd_server_healthchecks_total{name=\"non_learner\",status=\"error\",type=\"readyz\"}";
  EXPECT_EQ(after[failed] - before[failed], 1);
  EXPECT_EQ(after["etcd_server_healthcheck{name=\"non_learner\",type=\"readyz\"}"], 0);
  EXPECT_EQ(after["etcd_server_healthcheck{name=\"data_corruption\",type=\"readyz\"}"], 1);
  EXPECT_EQ(after["etcd_server_health_success"] - before["etcd_server_health_success"], 1);
}

}  // namespace
}  // namespace kvorum::api
