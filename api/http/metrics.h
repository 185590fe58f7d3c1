#pragma once
// /metrics serves the process's counters, the member's state and the kernel's process statistics in
// the Prometheus text format, for any HTTP method. It uses gzip if the client prefers that.
//
// A scrape takes milliseconds, so it runs on a dedicated thread. Hosts take turns there.
//
// Follows etcd server/etcdserver/api/etcdhttp/metrics.go, client_golang prometheus/promhttp.

#include <cstdint>
#include <string>
#include <vector>

#include "api/async/event_loop.h"
#include "api/async/keyed_lock.h"
#include "api/async/task.h"
#include "api/http/router.h"
#include "base/metrics/metrics.h"
#include "base/threads/worker_pool.h"
#include "server/server.h"

namespace kvorum::api {

// Thread-safe.
class MetricsEndpoint {
 public:
  // `server` must outlive this object. `collectors` supply additional samples.
  MetricsEndpoint(server::Server* server, std::vector<metrics::Collector> collectors);

  // `router` handles the requests of `loop`, which must finish before this object is destroyed.
  void Mount(HttpRouter* router, EventLoop* loop);

 private:
  Detached Serve(EventLoop* loop, std::string host, bool gzip, HttpRouter::Respond respond);

  std::vector<metrics::Collector> collectors_;
  metrics::Counter& responded_;
  KeyedLock hosts_;  // Admits one request of each host to the thread.
  WorkerPool thread_{/*queue_length=*/SIZE_MAX};
};

}  // namespace kvorum::api
