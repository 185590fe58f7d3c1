#include "api/rpc/call_metrics.h"

#include <absl/strings/str_replace.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <map>

#include "api/rpc/failed_calls.h"
#include "api/wire/errors.h"
#include "base/check.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/sharded_mutex.h"

namespace kvorum::api {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::MethodDescriptor;
using google::protobuf::ServiceDescriptor;

constexpr const char* kServices[] = {"etcdserverpb.Auth",        "etcdserverpb.Cluster",
                                     "etcdserverpb.KV",          "etcdserverpb.Lease",
                                     "etcdserverpb.Maintenance", "etcdserverpb.Watch",
                                     "grpc.health.v1.Health"};

std::atomic<bool> with_durations{false};

metrics::Counter& received_bytes =
    metrics::Default().AddCounter("etcd_network_client_grpc_received_bytes_total",
                                  "The total number of bytes received from grpc clients.");
metrics::Counter& sent_bytes = metrics::Default().AddCounter(
    "etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.");

std::string TypeOf(const MethodDescriptor& method) {
  if (method.client_streaming()) {
    return method.server_streaming() ? "bidi_stream" : "client_stream";
  }
  return method.server_streaming() ? "server_stream" : "unary";
}

metrics::Labels LabelsOf(std::string_view service, std::string_view method) {
  const ServiceDescriptor* const descriptor =
      DescriptorPool::generated_pool()->FindServiceByName(std::string(service));
  CHECK(descriptor != nullptr) << service;
  const MethodDescriptor* const found = descriptor->FindMethodByName(std::string(method));
  CHECK(found != nullptr) << service << "/" << method;
  return {{"grpc_service", std::string(service)},
          {"grpc_method", std::string(method)},
          {"grpc_type", TypeOf(*found)}};
}

metrics::Counter& AddTotal(const char* name, const char* help, const metrics::Labels& labels) {
  return metrics::Default().AddCounter(name, help, labels);
}

// etcd's alert rules treat these codes, and a unary RPC that lasts 150 ms, as faults of the member.
constexpr grpc::StatusCode kAlertingCodes[] = {
    grpc::UNKNOWN,  grpc::DEADLINE_EXCEEDED, grpc::RESOURCE_EXHAUSTED, grpc::FAILED_PRECONDITION,
    grpc::INTERNAL, grpc::UNAVAILABLE,       grpc::DATA_LOSS};

// kvorum's own RPCs fail when another member is down, and last as long as their caller requests.
// etcd's rules cover every service, so this changes the label by which they select a series.
void ExemptOwnRpcFromAlerts(const char* label, metrics::Labels* labels) {
  if (!labels->at("grpc_service").starts_with("kvorumpb.")) return;
  labels->at(label) = StrCat("kvorum:", labels->at(label));
}

metrics::Counter& AddHandled(size_t number, metrics::Labels labels) {
  const auto code = static_cast<grpc::StatusCode>(number);
  labels["grpc_code"] = NameOf(code);
  if (std::ranges::count(kAlertingCodes, code) > 0) ExemptOwnRpcFromAlerts("grpc_code", &labels);
  return AddTotal("grpc_server_handled_total",
                  "Total number of RPCs completed on the server, regardless of success or failure.",
                  labels);
}

}  // namespace

MethodMetrics::MethodMetrics(std::string_view service, std::string_view method)
    : started_(AddTotal("grpc_server_started_total", "Total number of RPCs started on the server.",
                        LabelsOf(service, method))),
      received_(AddTotal("grpc_server_msg_received_total",
                         "Total number of RPC stream messages received on the server.",
                         LabelsOf(service, method))),
      sent_(AddTotal("grpc_server_msg_sent_total",
                     "Total number of gRPC stream messages sent by the server.",
                     LabelsOf(service, method))),
      seconds_(nullptr) {
  metrics::Labels labels = LabelsOf(service, method);
  for (size_t code = 0; code < kCodes; ++code) handled_[code] = &AddHandled(code, labels);
  if (!with_durations) return;
  ExemptOwnRpcFromAlerts("grpc_type", &labels);
  seconds_ = &metrics::Default().AddHistogram(
      "grpc_server_handling_seconds",
      "Histogram of response latency (seconds) of gRPC that had been application-level handled by "
      "the server.",
      {.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}, labels);
}

TimePoint MethodMetrics::Begin() const {
  started_.Add();
  return seconds_ == nullptr ? TimePoint() : std::chrono::steady_clock::now();
}

void MethodMetrics::OnReceived(size_t message_bytes) const {
  received_.Add();
  received_bytes.Add(message_bytes);
}

void MethodMetrics::OnSent(size_t message_bytes) const {
  sent_.Add();
  sent_bytes.Add(message_bytes);
}

void MethodMetrics::OnHandled(grpc::StatusCode code, TimePoint began) const {
  const auto number = static_cast<size_t>(code);
  handled_[number < kCodes ? number : static_cast<size_t>(grpc::StatusCode::UNKNOWN)]->Add();
  if (seconds_ != nullptr) seconds_->Observe(std::chrono::steady_clock::now() - began);
}

uint64_t MethodMetrics::handled() const {
  uint64_t sum = 0;
  for (const metrics::Counter* const counter : handled_) sum += counter->value();
  return sum;
}

std::map<std::string, uint64_t> FailedKeyRequests() {
  std::map<std::string, uint64_t> failed;
  for (const char* const method : {"Range", "RangeStream", "Put", "DeleteRange", "Txn"}) {
    const metrics::Labels labels = LabelsOf("etcdserverpb.KV", method);
    for (size_t code = grpc::UNKNOWN; code <= grpc::UNAUTHENTICATED; ++code) {
      failed[NameOf(static_cast<grpc::StatusCode>(code))] += AddHandled(code, labels).value();
    }
  }
  return failed;
}

void AddCallMetrics(bool extensive) {
  with_durations = extensive;
  for (const char* const service : kServices) {
    const ServiceDescriptor* const descriptor =
        DescriptorPool::generated_pool()->FindServiceByName(service);
    CHECK(descriptor != nullptr) << service;
    for (int i = 0; i < descriptor->method_count(); ++i) {
      MethodMetrics(service, descriptor->method(i)->name());
    }
  }
}

// ---- Client versions ----------------------------------------------------------------------------

namespace {

constexpr char kNoVersion[] = "unknown";
constexpr char kOtherVersions[] = "other";

// One counter per client version.
class ClientVersions {
 public:
  explicit ClientVersions(const char* type) : type_(type) {}

  void Count(std::string_view version) {
    {
      ShardedReaderLock lock(&mutex_);
      const auto it = known_.find(LabelOf(version));
      if (it != known_.end()) return it->second->Add();
    }
    ShardedWriterLock lock(&mutex_);
    const std::string label(LabelOf(version));
    metrics::Counter& calls =
        metrics::Default().AddCounter("etcd_server_client_requests_total",
                                      "The total number of client requests per client version.",
                                      {{"type", type_}, {"client_api_version", label}});
    known_.emplace(label, &calls);
    calls.Add();
  }

 private:
  std::string_view LabelOf(std::string_view version) const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    const bool has_capacity =
        known_.size() < kClientVersionsMax && version.size() <= kClientVersionBytes;
    return has_capacity || known_.contains(version) ? version : kOtherVersions;
  }

  const char* const type_;
  ShardedMutex mutex_;
  std::map<std::string, metrics::Counter*, std::less<>> known_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void CountClientRequest(CallKind kind, const CallContext& context) {
  static ClientVersions* const unary = new ClientVersions("unary");
  static ClientVersions* const stream = new ClientVersions("stream");
  const std::string_view version = context.Find("client-api-version").value_or(kNoVersion);
  (kind == CallKind::kUnary ? unary : stream)->Count(version);
}

void OnReceiveFailure(std::string_view api, const grpc::Status& status) {
  metrics::Default()
      .AddCounter("etcd_network_server_stream_failures_total",
                  "The total number of stream failures from the local server.",
                  {{"API", std::string(api)}, {"Type", "receive"}})
      .Add();
  const std::string what = absl::StrReplaceAll(std::string(api), {{"-", " "}});
  LOG_WARN(StrCat("failed to receive ", what, " request from gRPC stream"),
           {"error", GoErrorText(status)});
}

}  // namespace kvorum::api
