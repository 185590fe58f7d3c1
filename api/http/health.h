#pragma once
// GET /health succeeds if there is no alarm, the member has a leader and a read works. The query
// "serializable=true" skips the leader check and reads locally, and "exclude=NOSPACE" ignores that
// alarm.
//
// Unlike etcd's, it also fails during the conditions of server::kUnreadyConditions, unless they are
// excluded by name. "serializable=true" skips them too, because it serves as a liveness probe.
//
// Follows etcd server/etcdserver/api/etcdhttp/health.go.

#include "api/async/event_loop.h"
#include "api/http/router.h"
#include "server/server.h"

namespace kvorum::api {

// `loop` resumes checks that have waited. It and `server` must outlive the router.
void AddHealth(HttpRouter* router, server::Server* server, EventLoop* loop);

}  // namespace kvorum::api
