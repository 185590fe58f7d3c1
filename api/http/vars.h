#pragma once
// /debug/vars serves the subset of etcd's Go expvar variables that applies to this process.
//
// raft.status omits the vote and the members' progress. memstats has only Sys, because the rest
// describes Go's heap and garbage collector. Follows etcd server/etcdserver/api/etcdhttp/debug.go.

#include <string>
#include <vector>

#include "api/http/router.h"
#include "server/server.h"

namespace kvorum::api {

// The handler blocks briefly to read files under /proc. `server` must outlive the router.
void AddVars(HttpRouter* router, server::Server* server,
             const std::vector<std::string>& command_line);

}  // namespace kvorum::api
