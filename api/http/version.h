#pragma once
// GET /version reports the server version, the cluster version and the storage version.

#include "api/http/router.h"
#include "server/server.h"

namespace kvorum::api {

// `server` must outlive the router.
void AddVersion(HttpRouter* router, server::Server* server);

}  // namespace kvorum::api
