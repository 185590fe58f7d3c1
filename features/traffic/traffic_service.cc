#include "features/traffic/traffic_service.h"

#include <pthread.h>

#include <algorithm>

#include "server/metrics.h"
#include "server/write_latency.h"

namespace kvorum::traffic {
namespace {

constexpr int64_t kDefaultWindowSeconds = 300;

uint64_t Handled(const char* method) {
  return api::MethodMetrics("etcdserverpb.KV", method).handled();
}

}  // namespace

TrafficService::TrafficService(const api::ServiceContext& context)
    : api::Service(context, "kvorumpb.Traffic") {
  Add(api::UnaryMethod{.name = "History",
                       .handle = Handler(&TrafficService::Report),
                       .on_learner = api::OnLearner::kServed,
                       .required_role = api::RequiredRole::kUsers});
  Record();
  thread_ = std::thread([this] {
    while (!stop_.WaitFor(History::kStep)) Record();
  });
  pthread_setname_np(thread_.native_handle(), "traffic");
}

TrafficService::~TrafficService() {
  stop_.Notify();
  thread_.join();
}

void TrafficService::Record() {
  const Reading reading = {.time = SystemClock().Now(),
                           .reads = Handled("Range") + Handled("RangeStream"),
                           .writes = Handled("Put") + Handled("DeleteRange") + Handled("Txn"),
                           .latency_counts = server::WriteLatencyCounts(),
                           .fsync_counts = server::wal_fsync_seconds.Counts()};
  const absl::MutexLock lock(&mutex_);
  history_.Add(reading);
}

api::Task<api::Reply> TrafficService::Report(api::UnaryCall& call) {
  kvorumpb::TrafficRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (request.window_seconds() < 0) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                           "etcdserver: the window must not be negative");
  }
  const std::chrono::seconds window(std::min<int64_t>(
      request.window_seconds() == 0 ? kDefaultWindowSeconds : request.window_seconds(),
      History::kMaxWindow / std::chrono::seconds(1)));
  kvorumpb::TrafficResponse response;
  interceptors().FillHeader(response.mutable_header());
  for (const double bound : server::WriteLatencyBounds()) response.add_latency_bounds(bound);
  for (const double bound : server::wal_fsync_seconds.bounds()) response.add_fsync_bounds(bound);
  {
    const absl::MutexLock lock(&mutex_);
    history_.Report(SystemClock().Now(), window, &response);
  }
  co_return response;
}

}  // namespace kvorum::traffic
