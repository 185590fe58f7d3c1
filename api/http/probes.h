#pragma once
// The liveness and readiness probes: GET /livez and /readyz, with one subpath per check. The query
// "verbose" lists the checks, and "exclude=name" skips one.
//
//   livez   serializable_read
//   readyz  data_corruption, serializable_read, linearizable_read, non_learner
//
// /readyz also has the checks directory_lost and disk_stalled, which etcd lacks. It lists them only
// if they fail, so that a healthy member responds as etcd does. After such a failure it skips
// linearizable_read, which might wait for the disk.
//
// The checks have no deadline of their own, so only the server's timeouts limit a read.
//
// Follows etcd server/etcdserver/api/etcdhttp/health.go.

#include "api/async/event_loop.h"
#include "api/http/router.h"
#include "server/server.h"

namespace kvorum::api {

// `server` and `loop` must outlive the router.
void AddProbes(HttpRouter* router, server::Server* server, EventLoop* loop);

}  // namespace kvorum::api
