#pragma once
// Logs a rejected connection as etcd does, after a failed handshake or a failed certificate check.

#include <string>
#include <string_view>

#include "net/tls/session/session.h"

namespace kvorum::tls {

// `port` is "client" or "peer". `session` is null if it could not be created. A client that
// disconnects without sending anything, as load balancers do, is logged only at debug level.
// Follows etcd server/embed/config_logging.go.
void LogRejected(std::string_view port, const std::string& remote_address, const Session* session,
                 std::string_view error);

}  // namespace kvorum::tls
