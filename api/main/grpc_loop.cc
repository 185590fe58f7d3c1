#include "api/main/grpc_loop.h"

#include <algorithm>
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

// A load balancer notices late that the member is unready, and keeps established connections.
void GrpcLoop::DrainConnections(Duration shedding_for) {
  const Duration pause = std::clamp(shedding_for / kFaultToShedPause, kMinShedPause, kMaxShedPause);
  const TimePoint now = SystemClock().Now();
  ForEachConnection([&](GrpcConnection& connection) {
    if (now - connection.started() >= pause) connection.Drain(kShedPingTimeout);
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
