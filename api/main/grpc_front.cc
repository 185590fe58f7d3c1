#include "api/main/grpc_front.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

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
#include "features/activity/activity_recorder.h"
#include "features/activity/activity_service.h"
#include "features/audit/audit_service.h"
#include "features/health/diagnostics_service.h"
#include "features/lease_keys/lease_keys_service.h"
#include "features/usage/usage_service.h"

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
                 .recorder = &recorder_,
                 .tracer = tracer,
                 .max_request_bytes = server->config().max_request_bytes + kGrpcOverheadBytes},
        diagnostics_(context_, options.certificates) {
    for (Service* const service : services_) service->AddTo(&routes_);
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
    for (const ServiceFactory& factory : options.services) {
      added_services_.push_back(factory(context_, &parts_.front()));
      added_services_.back()->AddTo(&routes_);
    }
  }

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
  activity::ActivityRecorder recorder_{&authenticator_};
  const ServiceContext context_;
  KvService kv_{context_};
  WatchService watch_{context_};
  LeaseService lease_{context_};
  lease_keys::LeaseKeysService lease_keys_{context_};
  ClusterService cluster_{context_};
  HealthService health_{context_};
  MaintenanceService maintenance_{context_, [this](bool serving) { health_.SetServing(serving); }};
  AuthService auth_{context_};
  audit::AuditService audit_{context_};
  WaiterQueueState waiter_queues_{context_};
  LockService lock_{&waiter_queues_};
  ElectionService election_{&waiter_queues_};
  usage::UsageService usage_{context_};
  health::DiagnosticsService diagnostics_;
  activity::ActivityService activity_{context_, &rpcs_};
  const std::vector<Service*> services_ = {
      &kv_,    &watch_, &lease_,    &cluster_, &maintenance_, &health_,   &auth_,
      &audit_, &lock_,  &election_, &usage_,   &diagnostics_, &activity_, &lease_keys_};
  std::vector<std::unique_ptr<Service>> added_services_;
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
