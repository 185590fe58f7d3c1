#pragma once
// WebSocket access to the gateway's streams, for browsers, which cannot keep writing a request
// while they read its response. A WebSocket to a method's path acts as a POST to it, where each
// client message is a request and each response is a message.
//
// Only a token is passed on, from the first of: the cookie "token", the subprotocols
// "Bearer, TOKEN", and the Authorization header, which browsers cannot set and etcd ignores. A
// unary method responds when the body ends, which here means that the client has disconnected. So,
// as with etcd, only streaming methods are useful.
//
// Follows etcd server/embed/serve.go (createMux) and grpc-websocket-proxy.

#include <memory>

#include "net/http/exchange.h"

namespace kvorum::api {

// Returns true if the client requests a WebSocket upgrade, even with an invalid handshake.
bool WantsWebSocket(const http::Request& request);

// Returns the POST request that a WebSocket with this handshake represents.
http::Request RequestOfWebSocket(const http::Request& handshake);

// Performs the upgrade and returns the WebSocket's exchange. If the handshake is invalid, sends an
// error response and returns null.
std::shared_ptr<http::Exchange> OpenWebSocket(const std::shared_ptr<http::Exchange>& exchange);

}  // namespace kvorum::api
