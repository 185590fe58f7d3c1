#include "features/join/waiting_port.h"

#include <utility>
#include <vector>

#include "base/metrics/metrics.h"
#include "base/metrics/process_metrics.h"
#include "net/http/acceptor.h"
#include "net/http/io_loop.h"
#include "net/http/port.h"
#include "net/http/server.h"
#include "net/tls/context.h"

namespace kvorum::join {
namespace {

std::shared_ptr<tls::Context> WaitingTls(tls::Options options) {
  options.alpn.clear();
  options.verify_client_san = false;
  return tls::Context::New(std::move(options)).value_or(nullptr);
}

http::Reply WaitingReply(const std::string& path, const std::string& reason) {
  if (path == "/livez") return http::TextReply(http::kOk, "ok");
  if (path != "/metrics") return http::TextReply(503, "auto-join is waiting: " + reason);
  const metrics::Collector collectors[] = {metrics::CollectProcess};
  return {.headers = {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}},
          .body = metrics::Default().Text(collectors)};
}

}  // namespace

// Everything but `thread` is used only on that thread.
struct WaitingPort::Impl {
  Impl(const server::Config& config, std::string first_reason)
      : reason(std::move(first_reason)), tls(WaitingTls(config.client_tls)) {}

  std::string reason;
  const std::shared_ptr<tls::Context> tls;
  http::Server server{[this](const std::shared_ptr<http::Exchange>& exchange) {
    exchange->Respond(WaitingReply(exchange->request().path, reason));
  }};
  http::IoThread thread{"waiting-port"};
  http::Acceptor acceptor{thread.shared_loop(), &server, {.context = tls.get()}};
};

WaitingPort::WaitingPort(const server::Config& config, std::string reason)
    : impl_(std::make_unique<Impl>(config, std::move(reason))) {
  std::vector<http::ListeningSocket> sockets;
  for (const auto* const urls :
       {&config.listen_metrics_urls, &config.listen_client_http_urls, &config.listen_client_urls}) {
    for (const std::string& url : *urls) {
      // The front end accepts one address both with and without TLS. The first one is served here.
      const auto port = http::Port::Bind({url}, {.tls = impl_->tls});
      if (port.ok()) sockets.push_back((*port)->Take().front());
    }
  }
  impl_->thread.loop().PostAndWait([&] { impl_->acceptor.Start(sockets); });
}

WaitingPort::~WaitingPort() {
  impl_->thread.loop().PostAndWait([this] {
    impl_->acceptor.Stop();
    impl_->server.CloseAll();
  });
  impl_->thread.Stop();
}

void WaitingPort::SetReason(std::string reason) {
  impl_->thread.loop().Post([this, text = std::move(reason)] { impl_->reason = text; });
}

}  // namespace kvorum::join
