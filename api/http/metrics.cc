#include "api/http/metrics.h"

#include <utility>

#include "api/rpc/await_server.h"
#include "api/wire/gzip.h"
#include "base/build_info.h"
#include "base/metrics/metrics.h"
#include "base/metrics/process_metrics.h"
#include "net/http/accept_encoding.h"
#include "server/version.h"

namespace kvorum::api {
namespace {

constexpr char kMetricsContentType[] =
    "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

metrics::Counter& ResponsesWithCode(const char* code) {
  return metrics::Default().AddCounter("promhttp_metric_handler_requests_total",
                                       "Total number of scrapes by HTTP status code.",
                                       {{"code", code}});
}

// One thread serves all scrapes, so the current scrape is always the only one in flight.
void CollectOwn(metrics::Samples* samples) {
  samples->AddGauge("promhttp_metric_handler_requests_in_flight",
                    "Current number of scrapes being served.", 1);
  samples->AddGauge("kvorum_build_info", "The version of kvorum. Always 1.", 1,
                    {{"version", kKvorumVersion}, {"etcd_version", server::kServerVersion}});
}

http::Reply Scrape(bool gzip, std::span<const metrics::Collector> collectors) {
  http::Reply reply;
  reply.headers = {{"Content-Type", kMetricsContentType}};
  reply.body = metrics::Default().Text(collectors);
  if (gzip) {
    reply.headers.emplace_back("Content-Encoding", "gzip");
    reply.body = Gzip(reply.body);
  }
  return reply;
}

}  // namespace

MetricsEndpoint::MetricsEndpoint(server::Server* server, std::vector<metrics::Collector> collectors)
    : collectors_(std::move(collectors)), responded_(ResponsesWithCode("200")) {
  ResponsesWithCode("500");  // Dashboards expect these series before they are incremented.
  ResponsesWithCode("503");
  collectors_.emplace_back(metrics::CollectProcess);
  collectors_.emplace_back(CollectOwn);
  collectors_.emplace_back(
      [server](metrics::Samples* samples) { server->CollectMetrics(samples); });
  thread_.Start(1);
}

void MetricsEndpoint::Mount(HttpRouter* router, EventLoop* loop) {
  router->Any("/metrics", [this, loop](const http::Request& request, HttpRouter::Respond respond) {
    const std::string* const encodings = request.Header("Accept-Encoding");
    Serve(loop, request.remote_host, encodings != nullptr && http::PrefersGzip(*encodings),
          std::move(respond));
  });
}

Detached MetricsEndpoint::Serve(EventLoop* loop, std::string host, bool gzip,
                                HttpRouter::Respond respond) {
  const EventLoop::Hold hold(loop);
  KeyedLock::Guard turn(hosts_, std::move(host), *loop);
  co_await turn.Lock();
  const server::Error entered = co_await EnterPool(thread_);
  if (entered != server::Error::kOk) {
    ResponsesWithCode("503").Add();
    respond(http::TextReply(503, "cannot start a thread to collect the metrics"));
    co_return;
  }
  http::Reply reply = Scrape(gzip, collectors_);
  responded_.Add();
  co_await loop->Switch();
  respond(std::move(reply));
}

}  // namespace kvorum::api
