#pragma once
// The liveness and readiness probes: GET /livez and /readyz, with one subpath per check. The query
// "verbose" lists the checks, and "exclude=name" skips one.
//
//   livez   serializable_read
//   readyz  data_corruption, serializable_read, linearizable_read, non_learner
//
// The checks have no deadline of their own, so only the server's timeouts limit a read.
//
// Follows etcd server/etcdserver/api/etcdhttp/health.go.

#include "api/async/waiting.h"
#include "api/http/router.h"
#include "server/server.h"

namespace kvorum::api {

// `server` and `executor` must outlive the router.
void AddProbes(HttpRouter* router, server::Server* server, Executor* executor);

}  // namespace kvorum::api
