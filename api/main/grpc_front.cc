#include "api/main/grpc_front.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <unordered_map>
#include <utility>

#include "api/rpc/call_metrics.h"
#include "api/rpc/client_evictor.h"
#include "api/rpc/response_compressor.h"
#include "api/rpc/unserved_method.h"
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
#include "base/net/socket_address.h"
#include "base/threads/notification.h"

namespace kvorum::api {
namespace {

// Batches of up to this many waiters are resumed inline by the completing thread (event_loop.h).
constexpr size_t kDirectResumes = 2;
// Higher than for unary RPCs, because a watch event is much cheaper.
constexpr int kStreamsBetweenFlushes = 128;
// Delay between GOAWAY and closing the open streams, so that clients see GOAWAY first.
constexpr Duration kGoAwayLead = std::chrono::milliseconds(50);
// Clients have this fraction of the grace period to acknowledge the first GOAWAY: 0.44 s of the
// default 7 s. That covers a long round trip, and an idle client does not delay the exit by more.
constexpr int kGraceToPingTimeout = 16;
constexpr Duration kMaxDrainPingTimeout = std::chrono::seconds(5);  // grpc-go's timeout
// One part in this many of the connection memory is for partially received messages.
constexpr size_t kMessagesPart = 4;

class GrpcFrontImpl final : public GrpcFront {
 public:
  GrpcFrontImpl(const FrontEndOptions& options, server::Server* server, Tracer* tracer)
      : message_budget_(options.grpc_memory_bytes / kMessagesPart),
        call_budget_(options.grpc_memory_bytes - options.grpc_memory_bytes / kMessagesPart),
        calls_(
            {.thread_name = "grpc-calls", .direct_resumes = kDirectResumes, .second_thread = true}),
        streams_({"grpc-streams", 0, kStreamsBetweenFlushes, /*run_inline=*/true}),
        interceptors_(server),
        authenticator_(server, options.tls.client_cert_auth),
        registry_(&streams_, server),
        short_registry_(&calls_, server),
        budgets_(static_cast<int64_t>(options.list_memory_bytes), server->config(), options.memory),
        evictor_({.loop = &calls_,
                  .connections = &connections_,
                  .budgets = &budgets_,
                  .requests = &message_budget_,
                  .calls = &call_budget_,
                  .stall_timeout = options.stall_timeout}),
        context_{.server = server,
                 .interceptors = &interceptors_,
                 .authenticator = &authenticator_,
                 .calls = &calls_,
                 .streams = &streams_,
                 .registry = &registry_,
                 .short_registry = &short_registry_,
                 .budgets = &budgets_,
                 .messages = &message_budget_,
                 .memory = options.memory,
                 .compressor = &compressor_,
                 .tracer = tracer,
                 .max_request_bytes = server->config().max_request_bytes + kGrpcOverheadBytes},
        settings_{.loop = &calls_,
                  .routes = &routes_,
                  .session = {.max_message_bytes = context_.max_request_bytes,
                              .max_concurrent_streams = options.max_concurrent_streams,
                              .keepalive_min_time = options.keepalive_min_time,
                              .messages = &message_budget_,
                              .calls = &call_budget_,
                              .memory = options.memory},
                  .keepalive_interval = options.keepalive_interval,
                  .keepalive_timeout = options.keepalive_timeout,
                  .begin = [this](GrpcConnection::Begun call) { BeginCall(std::move(call)); },
                  .on_end = [this](GrpcConnection* ended) { connections_.erase(ended); }} {
    for (Service* const service : services_) service->AddTo(&routes_);
    calls_.Start();
    streams_.Start();
    const Duration tick = std::chrono::milliseconds(server->config().election_timeout_ms);
    registry_.StartMonitor(tick);
    short_registry_.StartMonitor(tick);
    evictor_.Start();
  }
  ~GrpcFrontImpl() override {
    Shutdown(Duration::zero());
    Join(SystemClock().Now());
  }

  void Serve(int fd, std::unique_ptr<server::tls::Session> tls, std::string read,
             std::shared_ptr<HttpStreams> http) override {
    auto client = std::make_shared<ClientIdentity>();
    client->remote_address = RemoteAddress(fd).text;
    if (tls != nullptr) client->certificate = tls->peer();
    if (context_.tracer != nullptr) {
      const SocketAddress local = LocalAddress(fd);
      client->server_ip = local.ip;
      client->server_port = local.port;
    }
    auto connection =
        std::make_shared<GrpcConnection>(&settings_, fd, std::move(tls), std::move(client), http);
    if (http != nullptr) http->Attach(connection);
    StartConnection(std::move(connection), std::move(read));
  }

  void Begin(std::shared_ptr<LocalCall> call, std::string path) override {
    GrpcConnection::Begun begun;
    begun.route = routes_.Find(path);
    begun.path = std::move(path);
    if (begun.route != nullptr && !begun.route->is_stream) {
      begun.request.bytes = call->TakeOnlyRequest();
    }
    begun.stream = std::move(call);
    BeginLocal(std::move(begun));
  }

  bool HoldsAwaitedMemory(const ClientIdentity* client) const override {
    return budgets_.range_reads.IsBlocking(client) || budgets_.short_reads.IsBlocking(client);
  }

  size_t max_request_bytes() const override { return context_.max_request_bytes; }

  void Drain(Duration grace) override {
    if (std::exchange(drained_, true)) return;
    Notification in_flight_calls_arrived;
    DrainConnections(std::min(grace / kGraceToPingTimeout, kMaxDrainPingTimeout),
                     &in_flight_calls_arrived);
    in_flight_calls_arrived.Wait();
  }

  // Sends GOAWAY before closing streams, so that a client does not reopen its watch on the closing
  // connection.
  void Shutdown(Duration grace) override {
    if (std::exchange(shut_down_, true)) return;
    evictor_.Stop();
    const TimePoint end = SystemClock().Now() + grace;
    Drain(grace);
    calls_.AwaitIdle(std::min(grace, kGoAwayLead));
    StopStreams(StreamRegistry::Finite::kContinue);
    HoldWhileConnectionsNeedServer(end);
    const bool no_calls = calls_.AwaitIdle(end - SystemClock().Now());
    const bool no_streams = streams_.AwaitIdle(end - SystemClock().Now());
    StopStreams(StreamRegistry::Finite::kStop);
    if (no_calls && no_streams) return;
    streams_.AwaitIdle(kGoAwayLead);  // for the streams that were just stopped
    NotifyConnections(&GrpcConnection::CutOffSlowReaders);
  }

  void Join(TimePoint deadline) override {
    if (std::exchange(joined_, true)) return;
    waiter_queues_.stopped = true;
    Notification closed;
    CloseConnections(deadline, &closed);
    closed.Wait();
    // A call that has just arrived may still be on its way to streams_, which must outlive it.
    calls_.AwaitIdle(std::chrono::seconds(1));
    streams_.Finish();
    calls_.Finish();
  }

 private:
  void StopStreams(StreamRegistry::Finite finite) {
    registry_.StopAll(server::Error::kStopped, finite);
    short_registry_.StopAll(server::Error::kStopped, finite);
  }

  // These run on the thread of calls_, where the connections live.
  Detached StartConnection(std::shared_ptr<GrpcConnection> connection, std::string read) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    if (closed_) co_return;
    connections_.emplace(connection.get(), connection);
    connection->Start(read);
    const bool started = connections_.contains(connection.get());
    if (started && drain_ping_timeout_) connection->Drain(*drain_ping_timeout_);
  }
  Detached BeginLocal(GrpcConnection::Begun call) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    BeginCall(std::move(call));
  }
  Detached NotifyConnections(void (GrpcConnection::*what)()) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    for (const auto& [key, connection] : connections_) (connection.get()->*what)();
  }
  // Waits until no connection satisfies `predicate`. Returns false if `deadline` passes first.
  template <typename Predicate>
  Task<bool> AwaitNoConnection(Predicate predicate, TimePoint deadline) {
    constexpr Duration kPollInterval = std::chrono::milliseconds(5);
    const auto matches = [&predicate](const auto& entry) {
      return std::invoke(predicate, entry.first);
    };
    while (std::ranges::any_of(connections_, matches)) {
      if (SystemClock().Now() >= deadline) co_return false;
      co_await Sleep(calls_, kPollInterval);
    }
    co_return true;
  }
  Detached DrainConnections(Duration ping_timeout, Notification* done) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    drain_ping_timeout_ = ping_timeout;
    for (const auto& [key, connection] : connections_) connection->Drain(ping_timeout);
    co_await AwaitNoConnection(&GrpcConnection::accepts_calls, SystemClock().Now() + ping_timeout);
    done->Notify();
  }
  // Keeps calls_ from being idle while a request is still being received.
  Detached HoldWhileConnectionsNeedServer(TimePoint deadline) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    co_await AwaitNoConnection(&GrpcConnection::needs_server, deadline);
  }
  // Drained connections close themselves. This closes those that are left at `deadline`.
  Detached CloseConnections(TimePoint deadline, Notification* done) {
    const EventLoop::Hold hold(&calls_);
    co_await calls_.Switch();
    closed_ = true;
    const auto any = [](GrpcConnection*) { return true; };
    co_await AwaitNoConnection(any, deadline);
    while (!connections_.empty()) {
      const std::shared_ptr<GrpcConnection> next = connections_.begin()->second;
      next->Close();
    }
    done->Notify();
  }

  void BeginCall(GrpcConnection::Begun call) {
    if (call.route == nullptr) {
      call.stream->Finish(UnservedMethod(call.path));
    } else if (call.route->is_stream) {
      call.route->service->ServeStream(call.route->method, std::move(call.stream));
    } else {
      call.route->service->ServeUnary(call.route->method, std::move(call.stream),
                                      std::move(call.request));
    }
  }

  MessageBudget message_budget_;
  MessageBudget call_budget_;
  EventLoop calls_;
  EventLoop streams_;
  Interceptors interceptors_;
  Authenticator authenticator_;
  StreamRegistry registry_;
  StreamRegistry short_registry_;
  AdmissionBudgets budgets_;
  ClientEvictor evictor_;
  ResponseCompressor compressor_;
  const ServiceContext context_;
  KvService kv_{context_};
  WatchService watch_{context_};
  LeaseService lease_{context_};
  ClusterService cluster_{context_};
  HealthService health_{context_};
  MaintenanceService maintenance_{context_, [this](bool serving) { health_.SetServing(serving); }};
  AuthService auth_{context_};
  WaiterQueueState waiter_queues_{context_};
  LockService lock_{&waiter_queues_};
  ElectionService election_{&waiter_queues_};
  Service* const services_[9] = {&kv_,     &watch_, &lease_, &cluster_, &maintenance_,
                                 &health_, &auth_,  &lock_,  &election_};
  Routes routes_;
  const GrpcConnection::Settings settings_;
  bool drained_ = false;
  bool shut_down_ = false;
  bool joined_ = false;

  // Used only on the thread of calls_.
  std::unordered_map<GrpcConnection*, std::shared_ptr<GrpcConnection>> connections_;
  std::optional<Duration> drain_ping_timeout_;  // set by Drain
  bool closed_ = false;
};

}  // namespace

std::unique_ptr<GrpcFront> GrpcFront::Start(const FrontEndOptions& options, server::Server* server,
                                            Tracer* tracer) {
  AddCallMetrics(server->config().extensive_metrics);
  return std::make_unique<GrpcFrontImpl>(options, server, tracer);
}

}  // namespace kvorum::api
