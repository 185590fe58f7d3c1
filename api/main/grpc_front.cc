#include "api/main/grpc_front.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <thread>
#include <utility>

#include "api/rpc/call_metrics.h"
#include "api/rpc/response_compressor.h"
#include "api/services/auth_service.h"
#include "api/services/cluster_service.h"
#include "api/services/election_service.h"
#include "api/services/health_service.h"
#include "api/services/kv_service.h"
#include "api/services/lease_service.h"
#include "api/services/lock_service.h"
#include "api/services/maintenance_service.h"
#include "api/services/watch_service.h"
#include "api/transport/grpc_connection.h"
#include "api/wire/message_budget.h"

namespace kvorum::api {
namespace {

// Delay between GOAWAY and closing the open streams, so that clients see GOAWAY first.
constexpr Duration kGoAwayLead = std::chrono::milliseconds(50);
// Clients have this fraction of the grace period to acknowledge the first GOAWAY: 0.44 s of the
// default 7 s. That covers a long round trip, and an idle client does not delay the exit by more.
constexpr int kGraceToPingTimeout = 16;
constexpr Duration kMaxDrainPingTimeout = std::chrono::seconds(5);  // grpc-go's timeout
// One part in this many of the connection memory is for partially received messages.
constexpr size_t kMessagesPart = 4;
constexpr Duration kShutdownPollInterval = std::chrono::milliseconds(2);

std::deque<ServiceLoop> MakeServiceLoops(EventLoops& loops, server::Server* server) {
  std::deque<ServiceLoop> rpcs;
  for (size_t i = 0; i < loops.size(); ++i) rpcs.emplace_back(&loops[i], server);
  return rpcs;
}

bool HasConnections(GrpcLoop& loop) { return loop.connection_count() > 0; }
bool HasCalls(GrpcLoop& loop) { return loop.rpcs().calls > 0; }
bool AcceptsCalls(GrpcLoop& loop) { return loop.AnyConnection(&GrpcConnection::accepts_calls); }
bool NeedsServer(GrpcLoop& loop) {
  return HasCalls(loop) || loop.AnyConnection(&GrpcConnection::needs_server);
}

class GrpcFrontImpl final : public GrpcFront {
 public:
  GrpcFrontImpl(const FrontEndOptions& options, EventLoops* loops, server::Server* server,
                Tracer* tracer)
      : loops_(*loops),
        rpcs_(MakeServiceLoops(*loops, server)),
        message_budget_(options.grpc_memory_bytes / kMessagesPart),
        call_budget_(options.grpc_memory_bytes - options.grpc_memory_bytes / kMessagesPart),
        interceptors_(server),
        authenticator_(server, options.tls.client_cert_auth),
        budgets_(static_cast<int64_t>(options.list_memory_bytes), server->config(), options.memory),
        context_{.server = server,
                 .interceptors = &interceptors_,
                 .authenticator = &authenticator_,
                 .shared_loop = &rpcs_.front(),
                 .budgets = &budgets_,
                 .messages = &message_budget_,
                 .memory = options.memory,
                 .compressor = &compressor_,
                 .tracer = tracer,
                 .max_request_bytes = server->config().max_request_bytes + kGrpcOverheadBytes} {
    GrpcConnection::Settings settings;
    settings.routes = &routes_;
    settings.session = {.max_message_bytes = context_.max_request_bytes,
                        .max_concurrent_streams = options.max_concurrent_streams,
                        .keepalive_min_time = options.keepalive_min_time,
                        .messages = &message_budget_,
                        .calls = &call_budget_,
                        .memory = options.memory};
    settings.keepalive_interval = options.keepalive_interval;
    settings.keepalive_timeout = options.keepalive_timeout;
    for (ServiceLoop& rpcs : rpcs_)
      parts_.emplace_back(&rpcs, &context_, settings, options.stall_timeout);
    AddEtcdServices();
    registry_.local_caller = &parts_.front();
    if (options.extend) options.extend(registry_);
    for (const auto& service : registry_.services()) service->AddTo(&routes_);
  }

  const Registry& registry() const override { return registry_; }
  GrpcLoop& loop(size_t index) override { return parts_[index]; }
  size_t max_request_bytes() const override { return context_.max_request_bytes; }

  void Drain(Duration grace) override {
    if (std::exchange(drained_, true)) return;
    const Duration ping_timeout = std::min(grace / kGraceToPingTimeout, kMaxDrainPingTimeout);
    ForEachConnection([&](GrpcConnection& connection) { connection.Drain(ping_timeout); });
    AwaitNoLoop(AcceptsCalls, SystemClock().Now() + ping_timeout);
  }

  // Sends GOAWAY before closing streams, so that a client does not reopen its watch on the closing
  // connection.
  void Shutdown(Duration grace) override {
    for (GrpcLoop& part : parts_) part.StopEvicting();
    const TimePoint end = SystemClock().Now() + grace;
    Drain(grace);
    AwaitNoLoop(HasConnections, SystemClock().Now() + std::min(grace, kGoAwayLead));
    StopStreams(StreamRegistry::Finite::kContinue);
    const bool idle = AwaitNoLoop(NeedsServer, end);
    StopStreams(StreamRegistry::Finite::kStop);
    if (idle) return;
    AwaitNoLoop(HasCalls,
                SystemClock().Now() + kGoAwayLead);  // for the streams that were just stopped
    ForEachConnection(&GrpcConnection::CutOffSlowReaders);
  }

  // Drained connections close themselves.
  void Join(TimePoint deadline) override {
    waiter_queues_.stopped = true;
    AwaitNoLoop(HasConnections, deadline);
    ForEachConnection(&GrpcConnection::Close);
    AwaitNoLoop(HasCalls, TimePoint::max());
  }

 private:
  void AddEtcdServices() {
    auto health = std::make_unique<HealthService>(context_);
    const auto set_serving = std::bind_front(&HealthService::SetServing, health.get());
    registry_.Add(std::move(health));
    registry_.Add(std::make_unique<KvService>(context_));
    registry_.Add(std::make_unique<WatchService>(context_));
    registry_.Add(std::make_unique<LeaseService>(context_));
    registry_.Add(std::make_unique<ClusterService>(context_));
    registry_.Add(std::make_unique<MaintenanceService>(context_, set_serving));
    registry_.Add(std::make_unique<AuthService>(context_));
    registry_.Add(std::make_unique<LockService>(&waiter_queues_));
    registry_.Add(std::make_unique<ElectionService>(&waiter_queues_));
  }
  void StopStreams(StreamRegistry::Finite finite) {
    for (ServiceLoop& rpcs : rpcs_) rpcs.registry.StopAll(server::Error::kStopped, finite);
  }
  void ForEachConnection(const std::function<void(GrpcConnection&)>& work) {
    loops_.RunOnEach([&](size_t i) { parts_[i].ForEachConnection(work); });
  }
  // Waits until `predicate`, which runs on the loops' threads, is false for all of them. Returns
  // false if `deadline` passes first.
  bool AwaitNoLoop(bool (*predicate)(GrpcLoop&), TimePoint deadline) {
    for (;;) {
      bool any = false;
      loops_.RunOnEach([&](size_t i) { any = any || predicate(parts_[i]); });
      if (!any) return true;
      if (SystemClock().Now() >= deadline) return false;
      std::this_thread::sleep_for(kShutdownPollInterval);
    }
  }

  EventLoops& loops_;
  std::deque<ServiceLoop> rpcs_;  // One for each event loop.
  MessageBudget message_budget_;
  MessageBudget call_budget_;
  Interceptors interceptors_;
  Authenticator authenticator_;
  AdmissionBudgets budgets_;
  ResponseCompressor compressor_;
  const ServiceContext context_;
  WaiterQueueState waiter_queues_{context_};
  Registry registry_{context_, rpcs_};
  Routes routes_;
  std::deque<GrpcLoop> parts_;  // One for each event loop.
  bool drained_ = false;
};

}  // namespace

std::unique_ptr<GrpcFront> GrpcFront::Start(const FrontEndOptions& options, EventLoops* loops,
                                            server::Server* server, Tracer* tracer) {
  AddCallMetrics(server->config().extensive_metrics);
  return std::make_unique<GrpcFrontImpl>(options, loops, server, tracer);
}

}  // namespace kvorum::api
