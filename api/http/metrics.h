#pragma once
// /metrics serves the process's counters, the member's state and the kernel's process statistics in
// the Prometheus text format, for any HTTP method. It uses gzip if the client prefers that.
//
// Follows etcd server/etcdserver/api/etcdhttp/metrics.go, client_golang prometheus/promhttp.

#include <vector>

#include "api/http/router.h"
#include "base/metrics/metrics.h"
#include "server/server.h"

namespace kvorum::api {

// `server` must outlive the router. `collectors` supply additional samples.
void AddMetrics(HttpRouter* router, server::Server* server,
                std::vector<metrics::Collector> collectors = {});

}  // namespace kvorum::api
