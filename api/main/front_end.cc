#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "api/api.h"
#include "api/async/event_loops.h"
#include "api/http/gateway/gateway.h"
#include "api/http/health.h"
#include "api/http/http2_requests.h"
#include "api/http/metrics.h"
#include "api/http/probes.h"
#include "api/http/profiles.h"
#include "api/http/router.h"
#include "api/http/vars.h"
#include "api/http/version.h"
#include "api/listener/endpoints.h"
#include "api/listener/port_mux.h"
#include "api/main/grpc_front.h"
#include "api/tracing/tracer.h"
#include "base/check.h"
#include "base/log/log.h"
#include "base/metrics/process_metrics.h"
#include "base/threads/notification.h"
#include "base/url_credentials.h"
#include "net/http/listen.h"
#include "net/http/server.h"
#include "server/auth/auth_store.h"

namespace kvorum::api {

namespace {

// Minimum time for the last responses to be delivered, even if the grace period has expired.
constexpr Duration kFinalResponseGrace = std::chrono::seconds(1);
constexpr size_t kLookupThreads = 2;
// An event loop is started only for every so many file descriptors that clients may use.
constexpr int kDescriptorsPerLoop = 32;

size_t LoopCount(const FrontEndOptions& options) {
  const auto affordable = static_cast<size_t>(std::max(DescriptorLimit() / kDescriptorsPerLoop, 1));
  return std::clamp<size_t>(options.event_loops, 1, std::min(affordable, kMaxEventLoops));
}

http::Reply ReplyWithoutMember(const std::string& path, const std::string& reason) {
  if (path == "/livez") return http::TextReply(http::kOk, "ok");
  if (path != "/metrics") return http::TextReply(503, MaskUrlCredentials(reason));
  const metrics::Collector collectors[] = {metrics::CollectProcess};
  return {.headers = {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}},
          .body = metrics::Default().Text(collectors)};
}

// The HTTP server of one event loop, for the client port or the metrics port.
struct HttpPort {
  explicit HttpPort(std::optional<AccessPolicy> policy) : router(std::move(policy)) {}

  HttpRouter router;
  http::Server server{[this](auto exchange) { router.Handle(std::move(exchange)); }};
};

// Owns the event loops and the components on them.
class FrontEndImpl final : public FrontEnd {
 public:
  explicit FrontEndImpl(const FrontEndOptions& options)
      : options_(options), loops_(LoopCount(options)), mux_(&loops_), metrics_mux_(&loops_) {
    for (size_t i = 0; i < loops_.size(); ++i) {
      client_http_.emplace_back(
          AccessPolicy(options.cors_origins, options.host_whitelist, options.advertised_urls));
      metrics_http_.emplace_back(std::nullopt);
    }
  }
  ~FrontEndImpl() override {
    Shutdown(Duration::zero());
    Join();
  }

  // Opens one listener of `mux`.
  using Opener =
      std::function<Status(PortMux* mux, const std::string& url, const PortMux::ListenOptions&)>;

  // Validates the options, loads the TLS files and calls `open` for each listener.
  Status OpenAll(const Opener& open) {
    RETURN_IF_ERROR(CheckCipherSuites(options_.tls));
    ASSIGN_OR_RETURN(endpoints_, ClientEndpoints(options_));
    for (const std::string& url : options_.metrics_urls) RETURN_IF_ERROR(OpenMetrics(url, open));
    for (const Endpoint& endpoint : endpoints_) RETURN_IF_ERROR(OpenEndpoint(endpoint, open));
    return absl::OkStatus();
  }
  Status Bind(FrontEndImpl* predecessor) {
    return OpenAll([&](PortMux* mux, const std::string& url, const PortMux::ListenOptions& listen) {
      if (predecessor == nullptr) return mux->Open(url, listen);
      return mux->TakeOver(mux == &mux_ ? predecessor->mux_ : predecessor->metrics_mux_, listen);
    });
  }
  std::vector<std::string> addresses() const override { return mux_.addresses(); }
  std::vector<std::string> metrics_addresses() const override { return metrics_mux_.addresses(); }

  // REQUIRES: there is one event loop, and TLS does not offer HTTP/2.
  void StartWithoutMember(const std::function<std::string()>& reason) {
    running_ = true;
    loops_.Start();
    for (const auto& [mux, port] :
         {std::pair(&mux_, &client_http_[0]), std::pair(&metrics_mux_, &metrics_http_[0])}) {
      port->router.Mount("/", [reason](const std::shared_ptr<http::Exchange>& exchange) {
        exchange->Respond(ReplyWithoutMember(exchange->request().path, reason()));
      });
      PortMux::Sinks sinks = SinksOf(0, &port->server);
      sinks.grpc = [](int fd, const std::string&) { close(fd); };
      mux->Start({sinks});
    }
  }

  void ServeMetrics(server::Server* server) override {
    StartLoops(server);
    if (std::ranges::any_of(options_.metrics_urls, IsSecure)) StartGrpc(server);
    std::vector<PortMux::Sinks> sinks;
    for (size_t i = 0; i < loops_.size(); ++i) {
      AddChecks(&metrics_http_[i].router, &loops_[i], server);
      sinks.push_back(SinksOf(i, &metrics_http_[i].server));
    }
    metrics_mux_.Start(std::move(sinks));
    for (const std::string& url : options_.metrics_urls) {
      LOG_INFO("serving metrics", {"address", url});
    }
  }

  Status Start(server::Server* server) override {
    if (!options_.tls.empty()) {
      LOG_INFO("starting with client TLS", {"tls-info", tls::Describe(options_.tls)},
               {"cipher-suites", options_.tls.cipher_suites});
    }
    StartLoops(server);
    StartGrpc(server);
    if (options_.profiles) {
      ASSIGN_OR_RETURN(profiles_, Profiles::New());
    }
    if (options_.json_gateway) StartGateways(server);
    std::vector<PortMux::Sinks> sinks;
    for (size_t i = 0; i < loops_.size(); ++i) {
      HttpRouter* const router = &client_http_[i].router;
      AddChecks(router, &loops_[i], server);
      AddVersion(router, server);
      AddVars(router, server, options_.command_line);
      if (profiles_ != nullptr) profiles_->Mount(router);
      if (options_.json_gateway) gateways_[i].Mount(router);
      for (const auto& routes : grpc_->registry().http_routes()) routes->Mount(router, &loops_[i]);
      sinks.push_back(SinksOf(i, &client_http_[i].server));
    }
    mux_.Start(std::move(sinks));
    LogServing(endpoints_, addresses());
    for (const auto& routes : grpc_->registry().http_routes())
      routes->OnServing(endpoints_, addresses());
    return absl::OkStatus();
  }

  void Shutdown(Duration grace) override {
    if (!running_ || std::exchange(shut_down_, true)) return;
    grace_end_ = SystemClock().Now() + grace;
    mux_.Stop();
    metrics_mux_.Stop();
    loops_.RunOnEach([this](size_t i) {
      client_http_[i].server.EndWhenIdle();
      metrics_http_[i].server.EndWhenIdle();
    });
    if (profiles_ != nullptr) profiles_->EndEarly();
    if (grpc_ == nullptr) return;
    grpc_->Drain(grace);
    // The gateway's calls must finish first, because shutting down gRPC would abort them.
    for (Gateway& gateway : gateways_) gateway.Stop();
    for (const Gateway& gateway : gateways_) gateway.AwaitUnaryCalls(grace_end_);
    grpc_->Shutdown(std::max(Duration::zero(), grace_end_ - SystemClock().Now()));
  }

  void Join() override {
    if (!std::exchange(running_, false)) return;
    CHECK(shut_down_) << "Shutdown() must be called before Join()";
    const TimePoint deadline = std::max(grace_end_, SystemClock().Now() + kFinalResponseGrace);
    if (grpc_ != nullptr) grpc_->Join(deadline);
    if (tracer_ != nullptr) tracer_->Stop();
    CloseHttp(&client_http_, deadline);
    CloseHttp(&metrics_http_, deadline);
    loops_.Finish();
  }

 private:
  using Stream = tls::Stream;

  // Waits until the connections have delivered their responses and closed themselves. Closes those
  // that are left at `deadline`. All are closed before it waits for their requests, which may
  // depend on memory that a connection of another loop holds.
  void CloseHttp(std::deque<HttpPort>* ports, TimePoint deadline) {
    std::vector<Notification> closed(loops_.size());
    loops_.RunOnEach(
        [&](size_t i) { (*ports)[i].server.WhenClosed([&closed, i] { closed[i].Notify(); }); });
    for (const Notification& one : closed) one.WaitUntil(deadline);
    std::vector<Notification> idle(loops_.size());
    loops_.RunOnEach([&](size_t i) {
      (*ports)[i].server.CloseAll();
      (*ports)[i].server.WhenIdle([&idle, i] { idle[i].Notify(); });
    });
    for (const Notification& one : idle) one.Wait();
  }
  Status OpenEndpoint(const Endpoint& endpoint, const Opener& open) {
    PortMux::ListenOptions listen;
    listen.grpc = endpoint.grpc;
    listen.http = endpoint.http;
    listen.plain = endpoint.plain;
    listen.reuse_port = options_.reuse_port;
    if (endpoint.secure && tls_ == nullptr) {
      ASSIGN_OR_RETURN(tls_, tls::Context::New(options_.tls));
    }
    if (endpoint.secure) listen.tls = tls_;
    return open(&mux_, endpoint.url, listen);
  }
  Status OpenMetrics(const std::string& url, const Opener& open) {
    PortMux::ListenOptions listen{.grpc = false};
    if (IsSecure(url)) {
      ASSIGN_OR_RETURN(listen.tls, MetricsTls(options_.tls));
      listen.plain = false;
      listen.lookups = &lookups_;
      lookups_.Start(kLookupThreads);
    }
    return open(&metrics_mux_, url, listen);
  }
  void StartLoops(server::Server* server) {
    if (std::exchange(running_, true)) return;
    metrics_ = std::make_unique<MetricsEndpoint>(server, options_.collectors);
    loops_.Start();
  }
  // gRPC's transport runs all HTTP/2 connections, so a metrics port with TLS starts it early.
  void StartGrpc(server::Server* server) {
    if (grpc_ != nullptr) return;
    const server::Tracing& tracing = server->config().tracing;
    if (tracing.enabled) tracer_ = std::make_unique<Tracer>(tracing);
    grpc_ = GrpcFront::Start(options_, &loops_, server, tracer_.get());
  }
  void StartGateways(server::Server* server) {
    const auto uses_cert_auth = [this, server] {
      return options_.tls.client_cert_auth && server->auth().enabled();
    };
    const auto sheds_clients = [server](bool failed) {
      const server::Error reason = server->SheddingReason();
      return reason == server::Error::kNoSpace ? failed : reason != server::Error::kOk;
    };
    const Gateway::Options options = {.max_concurrent_streams = options_.max_concurrent_streams,
                                      .max_request_bytes = grpc_->max_request_bytes(),
                                      .max_held_bytes = options_.gateway_memory_bytes,
                                      .stall_timeout = options_.stall_timeout,
                                      .conversion_threads = loops_.size(),
                                      .uses_cert_auth = uses_cert_auth,
                                      .sheds_clients = sheds_clients};
    std::vector<std::string> services;
    for (const auto& service : grpc_->registry().services())
      services.emplace_back(service->full_name());
    gateway_state_ = std::make_unique<Gateway::Shared>(options, MakeGatewayRoutes(services));
    for (size_t i = 0; i < loops_.size(); ++i) {
      gateways_.emplace_back(&loops_[i], &grpc_->loop(i), gateway_state_.get());
    }
  }
  // A plaintext metrics port has no gRPC part, and never receives an HTTP/2 connection.
  PortMux::Sinks SinksOf(size_t loop, http::Server* server) {
    GrpcLoop* const grpc = grpc_ != nullptr ? &grpc_->loop(loop) : nullptr;
    PortMux::Sinks sinks;
    sinks.grpc = [grpc](int fd, const std::string& read) {
      grpc->Serve(fd, nullptr, read, nullptr);
    };
    sinks.http = [server](Stream stream, const std::string& read) {
      server->Serve(std::move(stream), read);
    };
    sinks.http2 = [grpc, server](Stream stream, const PortMux::ListenOptions& listener) {
      ServeHttp2(std::move(stream), listener, grpc, server);
    };
    sinks.connections = [grpc, server] {
      return server->state()->connections + (grpc != nullptr ? grpc->connection_count() : 0);
    };
    return sinks;
  }
  static void ServeHttp2(Stream stream, const PortMux::ListenOptions& listener, GrpcLoop* grpc,
                         http::Server* server) {
    std::shared_ptr<HttpStreams> requests;
    if (listener.http) {
      requests = std::make_shared<Http2Requests>(stream, server->state(), listener.grpc);
    }
    std::unique_ptr<tls::Session> session = stream.ReleaseSession();
    boost::system::error_code error;
    const int fd = stream.socket().release(error);
    if (!error) grpc->Serve(fd, std::move(session), "", requests);
  }
  // Adds the routes that the client and metrics ports share.
  void AddChecks(HttpRouter* router, EventLoop* loop, server::Server* server) {
    AddHealth(router, server, loop);
    AddProbes(router, server, loop);
    metrics_->Mount(router, loop);
  }

  const FrontEndOptions options_;
  std::vector<Endpoint> endpoints_;
  EventLoops loops_;
  std::shared_ptr<tls::Context> tls_;  // For the client port. Null if no URL uses TLS.
  WorkerPool lookups_;
  PortMux mux_;
  PortMux metrics_mux_;
  // The deques have one element for each event loop.
  std::deque<HttpPort> client_http_;
  std::deque<HttpPort> metrics_http_;
  std::unique_ptr<MetricsEndpoint> metrics_;
  std::unique_ptr<Tracer> tracer_;  // Null if tracing is disabled.
  std::unique_ptr<GrpcFront> grpc_;
  std::unique_ptr<Gateway::Shared> gateway_state_;  // Null if the gateway is disabled.
  std::deque<Gateway> gateways_;
  std::unique_ptr<Profiles> profiles_;  // null without the option
  bool running_ = false;
  bool shut_down_ = false;
  TimePoint grace_end_;  // set by Shutdown
};

}  // namespace

FrontEndOptions FrontEndOptions::Of(const server::Config& config) {
  FrontEndOptions options;
  options.client_urls = config.listen_client_urls;
  options.metrics_urls = config.listen_metrics_urls;
  options.cors_origins = config.cors;
  options.host_whitelist = config.host_whitelist;
  options.advertised_urls = config.advertise_client_urls;
  options.tls = config.client_tls;
  options.client_http_urls = config.listen_client_http_urls;
  options.reuse_port = config.socket_reuse_port;
  options.keepalive_min_time = config.grpc_keepalive_min_time;
  options.keepalive_interval = config.grpc_keepalive_interval;
  options.keepalive_timeout = config.grpc_keepalive_timeout;
  options.max_concurrent_streams = config.max_concurrent_streams;
  options.json_gateway = config.enable_grpc_gateway;
  options.gateway_memory_bytes = config.MemoryFor(options.gateway_memory_bytes, 16);
  options.grpc_memory_bytes = config.MemoryFor(options.grpc_memory_bytes, 4);
  options.list_memory_bytes = config.MemoryFor(options.list_memory_bytes, 8);
  return options;
}

StatusOr<std::unique_ptr<FrontEnd>> FrontEnd::Listen(const FrontEndOptions& options,
                                                     FrontEnd* predecessor) {
  auto front_end = std::make_unique<FrontEndImpl>(options);
  RETURN_IF_ERROR(front_end->Bind(static_cast<FrontEndImpl*>(predecessor)));
  return front_end;
}

StatusOr<std::unique_ptr<FrontEnd>> FrontEnd::ServeWithoutMember(
    FrontEndOptions options, const std::function<std::string()>& reason, FrontEnd* predecessor) {
  options.event_loops = 1;
  options.tls.alpn.clear();
  ASSIGN_OR_RETURN(std::unique_ptr<FrontEnd> front_end, Listen(options, predecessor));
  static_cast<FrontEndImpl&>(*front_end).StartWithoutMember(reason);
  return front_end;
}

StatusOr<std::vector<std::string>> FrontEnd::Check(const FrontEndOptions& options) {
  std::vector<std::string> urls;
  const auto record = [&urls](PortMux*, const std::string& url, const PortMux::ListenOptions&) {
    urls.push_back(url);
    return http::CheckListenUrl(url);
  };
  RETURN_IF_ERROR(FrontEndImpl(options).OpenAll(record));
  return urls;
}

}  // namespace kvorum::api
