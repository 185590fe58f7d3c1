#include "api/main/grpc_loop.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/rpc/unserved_method.h"
#include "base/net/socket_address.h"

namespace kvorum::api {
namespace {

// A shedding member serves a new connection for a pause, which suffices for most tools. The pause
// grows with the duration of the fault, because each reconnection costs a TLS handshake.
constexpr Duration kMinShedPause = std::chrono::milliseconds(500);
constexpr Duration kMaxShedPause = std::chrono::seconds(10);
constexpr int kFaultToShedPause = 20;
constexpr Duration kShedPingTimeout = std::chrono::seconds(1);
// Shedding may add an eighth to the connections of an event loop, and this many.
constexpr size_t kShedGrowthDivisor = 8;
constexpr size_t kMinShedGrowth = 32;

}  // namespace

GrpcLoop::GrpcLoop(ServiceLoop* rpcs, const ServiceContext* context,
                   GrpcConnection::Settings settings, Duration stall_timeout)
    : rpcs_(*rpcs),
      context_(*context),
      settings_(std::move(settings)),
      evictor_({.loop = &rpcs->loop,
                .connections = &connections_,
                .budgets = context->budgets,
                .requests = settings_.session.messages,
                .calls = settings_.session.calls,
                .stall_timeout = stall_timeout}) {
  settings_.loop = &rpcs_.loop;
  settings_.begin = [this](GrpcConnection::Begun call) { BeginCall(std::move(call)); };
  settings_.deflects = std::bind_front(&RpcDeflector::Deflects, &deflector_);
  settings_.on_end = [this](GrpcConnection* ended) {
    connection_count_ -= connections_.erase(ended);
  };
  const server::Config& config = context_.server->config();
  rpcs_.registry.StartMonitor(std::chrono::milliseconds(config.election_timeout_ms),
                              std::bind_front(&GrpcLoop::DrainConnections, this),
                              std::bind_front(&GrpcLoop::DrainDistrusted, this));
  evictor_.Start();
}

void GrpcLoop::Serve(int fd, std::unique_ptr<tls::Session> tls, std::string_view read,
                     const std::shared_ptr<HttpStreams>& http) {
  auto client = std::make_shared<ClientIdentity>();
  client->remote_address = RemoteAddress(fd).text;
  if (tls != nullptr) client->certificate = tls->peer();
  if (context_.tracer != nullptr) {
    const SocketAddress local = LocalAddress(fd);
    client->server_ip = local.ip;
    client->server_port = local.port;
  }
  const auto connection =
      std::make_shared<GrpcConnection>(&settings_, fd, std::move(tls), std::move(client), http);
  if (http != nullptr) http->Attach(connection);
  connections_.emplace(connection.get(), connection);
  ++connection_count_;
  connection->Start(read);
}

void GrpcLoop::Begin(std::shared_ptr<LocalCall> call, std::string path) {
  GrpcConnection::Begun begun;
  begun.route = settings_.routes->Find(path);
  begun.path = std::move(path);
  if (begun.route != nullptr && !begun.route->is_stream) {
    begun.request.bytes = call->TakeOnlyRequest();
  }
  begun.stream = std::move(call);
  deflector_.NoteIfMisplaced(begun);
  BeginCall(std::move(begun));
}

void GrpcLoop::BeginCall(GrpcConnection::Begun call) {
  if (call.route == nullptr) {
    call.stream->Finish(UnservedMethod(call.path));
  } else if (call.route->is_stream) {
    call.route->service->ServeStream(&rpcs_, call.route->method, std::move(call.stream));
  } else {
    call.route->service->ServeUnary(&rpcs_, call.route->method, std::move(call.stream),
                                    std::move(call.request));
  }
}

// A load balancer notices late that the member is unready, and keeps established connections. But a
// client that has this member's own address returns at once, and keeps its old connection too while
// a stream is open on it. Such clients use up the allowance, whereas those that leave renew it.
void GrpcLoop::DrainConnections(Duration shedding_for) {
  const auto usable = static_cast<size_t>(std::ranges::count_if(
      connections_, [](const auto& entry) { return entry.first->accepts_calls(); }));
  max_while_shedding_ = std::max(shedding_for == Duration::zero() ? 0 : max_while_shedding_,
                                 usable + usable / kShedGrowthDivisor + kMinShedGrowth);
  const Duration pause = std::clamp(shedding_for / kFaultToShedPause, kMinShedPause, kMaxShedPause);
  const bool only_writes_fail = WatchRefusal(*context_.server) == server::Error::kOk;
  const auto misplaced = deflector_.TakeMisplaced();
  const TimePoint now = SystemClock().Now();
  absl::flat_hash_set<std::string> streaming;
  rpcs_.registry.ForEach(
      [&](const StreamCall& call) { streaming.emplace(call.context.client_address()); });
  size_t expected = connections_.size();
  ForEachConnection([&](GrpcConnection& connection) {
    const Duration age = now - connection.started();
    if (age < pause || !connection.accepts_calls()) return;
    const std::string& address = connection.client().remote_address;
    const bool is_failing = misplaced.contains(address);
    if (!is_failing && (only_writes_fail || age <= shedding_for)) return;
    const bool needs_allowance = !is_failing || streaming.contains(address);
    if (needs_allowance && expected++ >= max_while_shedding_) return;
    connection.Drain(kShedPingTimeout);
  });
}

void GrpcLoop::DrainDistrusted() {
  if (!tls::AnySessionIsDraining()) return;
  ForEachConnection([](GrpcConnection& connection) {
    if (connection.is_distrusted()) connection.Drain(kShedPingTimeout);
  });
}

bool GrpcLoop::HoldsAwaitedMemory(const ClientIdentity* client) const {
  const AdmissionBudgets& budgets = *context_.budgets;
  return budgets.range_reads.IsBlocking(client) || budgets.short_reads.IsBlocking(client);
}

void GrpcLoop::ForEachConnection(const std::function<void(GrpcConnection&)>& work) {
  for (auto it = connections_.begin(); it != connections_.end();) {
    const std::shared_ptr<GrpcConnection> connection = (it++)->second;
    work(*connection);
  }
}

bool GrpcLoop::AnyConnection(bool (GrpcConnection::*predicate)()) const {
  return std::ranges::any_of(
      connections_, [predicate](const auto& entry) { return (entry.first->*predicate)(); });
}

}  // namespace kvorum::api
