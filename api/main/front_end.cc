#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "api/api.h"
#include "api/http/gateway/gateway.h"
#include "api/http/health.h"
#include "api/http/http2_requests.h"
#include "api/http/io_executor.h"
#include "api/http/metrics.h"
#include "api/http/probes.h"
#include "api/http/profiles.h"
#include "api/http/router.h"
#include "api/http/vars.h"
#include "api/http/version.h"
#include "api/listener/endpoints.h"
#include "api/listener/port_mux.h"
#include "api/listener/socket.h"
#include "api/main/grpc_front.h"
#include "api/tracing/tracer.h"
#include "base/check.h"
#include "base/log/log.h"
#include "base/threads/notification.h"
#include "server/auth/auth_store.h"
#include "server/http/listen.h"
#include "server/http/server.h"

namespace kvorum::api {

namespace asio = boost::asio;

namespace {

// Minimum time for the last responses to be delivered, even if the grace period has expired.
constexpr Duration kFinalResponseGrace = std::chrono::seconds(1);
constexpr size_t kLookupThreads = 2;

// Owns the thread that runs the listeners and HTTP, and the components on it.
class FrontEndImpl final : public FrontEnd {
 public:
  explicit FrontEndImpl(const FrontEndOptions& options)
      : options_(options),
        work_(asio::make_work_guard(io_)),
        mux_(&io_),
        metrics_mux_(&io_),
        executor_(&io_),
        router_(AccessPolicy(options.cors_origins, options.host_whitelist)) {}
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
  std::vector<std::string> addresses() const override { return mux_.addresses(); }
  std::vector<std::string> metrics_addresses() const override { return metrics_mux_.addresses(); }

  void ServeMetrics(server::Server* server) override {
    AddChecks(&metrics_router_, server);
    PortMux::Sinks sinks;
    sinks.http = [this](Stream stream, const std::string& read) {
      metrics_http_.Serve(std::move(stream), read);
    };
    sinks.http2 = [this](Stream stream, const PortMux::ListenOptions& listener) {
      ServeHttp2(std::move(stream), listener, &metrics_http_);
    };
    if (std::ranges::any_of(options_.metrics_urls, IsSecure)) StartGrpc(server);
    metrics_mux_.Start(std::move(sinks));
    StartThread();
    for (const std::string& url : options_.metrics_urls) {
      LOG_INFO("serving metrics", {"address", url});
    }
  }

  Status Start(server::Server* server) override {
    if (!options_.tls.empty()) {
      LOG_INFO("starting with client TLS", {"tls-info", server::tls::Describe(options_.tls)},
               {"cipher-suites", options_.tls.cipher_suites});
    }
    StartGrpc(server);
    AddChecks(&router_, server);
    AddVersion(&router_, server);
    AddVars(&router_, server);
    if (options_.profiles) {
      ASSIGN_OR_RETURN(profiles_, Profiles::New());
      profiles_->Mount(&router_);
    }
    if (options_.json_gateway) {
      const Gateway::Options options = {.max_concurrent_streams = options_.max_concurrent_streams,
                                        .max_request_bytes = grpc_->max_request_bytes(),
                                        .max_held_bytes = options_.gateway_memory_bytes,
                                        .stall_timeout = options_.stall_timeout,
                                        .uses_cert_auth = [this, server] {
                                          return options_.tls.client_cert_auth &&
                                                 server->auth().enabled();
                                        }};
      gateway_ = std::make_unique<Gateway>(grpc_.get(), options);
      gateway_->Mount(&router_);
      gateway_->Start();
    }
    asio::post(io_, [this, sinks = ClientSinks()] { mux_.Start(sinks); });
    StartThread();
    LogServing(endpoints_, addresses());
    return absl::OkStatus();
  }

  void Shutdown(Duration grace) override {
    if (!thread_.joinable() || std::exchange(shut_down_, true)) return;
    grace_end_ = SystemClock().Now() + grace;
    OnIoThread([this] {
      mux_.Stop();
      metrics_mux_.Stop();
      http_.EndWhenIdle();
      metrics_http_.EndWhenIdle();
      if (profiles_ != nullptr) profiles_->EndEarly();
    });
    if (grpc_ == nullptr) return;
    grpc_->Drain(grace);
    // The gateway's calls must finish first, because shutting down gRPC would abort them.
    if (gateway_ != nullptr) gateway_->Shutdown(RemainingGrace());
    grpc_->Shutdown(RemainingGrace());
  }

  void Join() override {
    if (!thread_.joinable()) return;
    CHECK(shut_down_) << "Shutdown() must be called before Join()";
    const TimePoint deadline = std::max(grace_end_, SystemClock().Now() + kFinalResponseGrace);
    if (grpc_ != nullptr) grpc_->Join(deadline);
    if (tracer_ != nullptr) tracer_->Stop();
    for (http::Server* const server : {&http_, &metrics_http_}) CloseHttp(server, deadline);
    if (gateway_ != nullptr) gateway_->Join();
    io_.stop();
    thread_.join();
  }

 private:
  using Stream = server::tls::Stream;

  Duration RemainingGrace() const {
    return std::max(Duration::zero(), grace_end_ - SystemClock().Now());
  }
  // Waits until the connections have delivered their responses and closed themselves. Closes those
  // that are left at `deadline`.
  void CloseHttp(http::Server* server, TimePoint deadline) {
    Notification closed;
    OnIoThread([&] { server->WhenClosed([&closed] { closed.Notify(); }); });
    closed.WaitUntil(deadline);
    Notification idle;
    OnIoThread([&] {
      server->CloseAll();
      server->WhenIdle([&idle] { idle.Notify(); });
    });
    idle.Wait();
  }
  Status OpenEndpoint(const Endpoint& endpoint, const Opener& open) {
    PortMux::ListenOptions listen;
    listen.grpc = endpoint.grpc;
    listen.http = endpoint.http;
    listen.plain = endpoint.plain;
    listen.reuse_port = options_.reuse_port;
    if (endpoint.secure && tls_ == nullptr) {
      ASSIGN_OR_RETURN(tls_, server::tls::Context::New(options_.tls));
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
  PortMux::Sinks ClientSinks() {
    PortMux::Sinks sinks;
    sinks.grpc = [this](int fd, std::string read) {
      grpc_->Serve(fd, nullptr, std::move(read), nullptr);
    };
    sinks.http = [this](Stream stream, const std::string& read) {
      http_.Serve(std::move(stream), read);
    };
    sinks.http2 = [this](Stream stream, const PortMux::ListenOptions& listener) {
      ServeHttp2(std::move(stream), listener, &http_);
    };
    return sinks;
  }
  // gRPC's transport runs all HTTP/2 connections, so a metrics port with TLS starts it early.
  void StartGrpc(server::Server* server) {
    if (grpc_ != nullptr) return;
    const server::Tracing& tracing = server->config().tracing;
    if (tracing.enabled) tracer_ = std::make_unique<Tracer>(tracing);
    grpc_ = GrpcFront::Start(options_, server, tracer_.get());
  }
  void ServeHttp2(Stream stream, const PortMux::ListenOptions& listener, http::Server* server) {
    std::shared_ptr<HttpStreams> requests;
    if (listener.http) {
      requests = std::make_shared<Http2Requests>(stream, server->state(), listener.grpc);
    }
    std::unique_ptr<server::tls::Session> session = stream.ReleaseSession();
    boost::system::error_code error;
    const int fd = stream.socket().release(error);
    if (!error) grpc_->Serve(fd, std::move(session), "", std::move(requests));
  }
  // Adds the routes that the client and metrics ports share.
  void AddChecks(HttpRouter* router, server::Server* server) {
    AddHealth(router, server, &executor_);
    AddProbes(router, server, &executor_);
    AddMetrics(router, server, options_.collectors);
  }
  void StartThread() {
    if (thread_.joinable()) return;
    thread_ = std::thread([this] { io_.run(); });
    pthread_setname_np(thread_.native_handle(), "http");
  }
  template <typename F>
  void OnIoThread(F work) {
    Notification done;
    asio::post(io_, [&] {
      work();
      done.Notify();
    });
    done.Wait();
  }

  const FrontEndOptions options_;
  std::vector<Endpoint> endpoints_;
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  std::shared_ptr<server::tls::Context> tls_;  // For the client port. Null if no URL uses TLS.
  WorkerPool lookups_;
  PortMux mux_;
  PortMux metrics_mux_;
  IoExecutor executor_;
  HttpRouter router_;
  HttpRouter metrics_router_;
  http::Server http_{[this](auto exchange) { router_.Handle(std::move(exchange)); }};
  http::Server metrics_http_{
      [this](auto exchange) { metrics_router_.Handle(std::move(exchange)); }};
  std::unique_ptr<Tracer> tracer_;  // Null if tracing is disabled.
  std::unique_ptr<GrpcFront> grpc_;
  std::unique_ptr<Gateway> gateway_;
  std::unique_ptr<Profiles> profiles_;  // null without the option
  std::thread thread_;
  bool shut_down_ = false;
  TimePoint grace_end_;  // set by Shutdown
};

}  // namespace

StatusOr<std::unique_ptr<FrontEnd>> FrontEnd::Listen(const FrontEndOptions& options) {
  auto front_end = std::make_unique<FrontEndImpl>(options);
  const auto bind = [](PortMux* mux, const std::string& url, const PortMux::ListenOptions& listen) {
    return mux->Open(url, listen);
  };
  RETURN_IF_ERROR(front_end->OpenAll(bind));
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
