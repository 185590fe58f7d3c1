#pragma once
// Setup of newly connected sockets.

#include "base/status.h"
#include "net/tls/session/stream.h"

namespace boost::asio {
class io_context;
}

namespace kvorum::http {

// Wraps `fd`, of any address family, in an Asio socket. Takes ownership of `fd` even on failure.
StatusOr<tls::Stream::Socket> AdoptSocket(boost::asio::io_context& io, int fd);

// Sets the options of every peer connection: TCP_NODELAY, a limit on unsent bytes, and keepalive
// probes after 30 seconds, as in etcd (client/pkg/transport/keepalive_listener.go). Has no effect
// on a Unix socket.
void SetPeerSocketOptions(int fd);

// Returns true if the connection has been reset or has timed out, even if input is still unread. A
// half-closed connection does not count. If its peer is gone, a keepalive probe will reset it.
bool IsDisconnected(int fd);

}  // namespace kvorum::http
