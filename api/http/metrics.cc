#include "api/http/metrics.h"

#include <utility>

#include "api/http/gzip.h"
#include "base/build_info.h"
#include "base/metrics/metrics.h"
#include "base/metrics/process_metrics.h"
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

// One thread serves HTTP, so the current scrape is always the only one in flight.
void CollectOwn(metrics::Samples* samples) {
  samples->AddGauge("promhttp_metric_handler_requests_in_flight",
                    "Current number of scrapes being served.", 1);
  samples->AddGauge("kvorum_build_info", "The version of kvorum. Always 1.", 1,
                    {{"version", kKvorumVersion}, {"etcd_version", server::kServerVersion}});
}

http::Reply Scrape(const http::Request& request, std::span<const metrics::Collector> collectors) {
  http::Reply reply;
  reply.headers = {{"Content-Type", kMetricsContentType}};
  reply.body = metrics::Default().Text(collectors);
  const std::string* const encodings = request.Header("Accept-Encoding");
  if (encodings != nullptr && PrefersGzip(*encodings)) {
    reply.headers.emplace_back("Content-Encoding", "gzip");
    reply.body = Gzip(reply.body);
  }
  return reply;
}

}  // namespace

void AddMetrics(HttpRouter* router, server::Server* server,
                std::vector<metrics::Collector> collectors) {
  metrics::Counter& responded = ResponsesWithCode("200");
  ResponsesWithCode("500");  // Never incremented, but dashboards expect the series.
  ResponsesWithCode("503");
  collectors.emplace_back(metrics::CollectProcess);
  collectors.emplace_back(CollectOwn);
  collectors.emplace_back([server](metrics::Samples* samples) { server->CollectMetrics(samples); });
  router->Any("/metrics", [&responded, collectors](const http::Request& request,
                                                   const HttpRouter::Respond& respond) {
    respond(Scrape(request, collectors));
    responded.Add();
  });
}

}  // namespace kvorum::api
