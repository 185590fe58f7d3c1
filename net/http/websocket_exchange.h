#pragma once
// Presents a WebSocket as an Exchange, for handlers that stream both the request and the response.
//
// Each client message becomes one line of the request body, delivered in chunks of at most
// kChunkBytes. Each Write becomes one message, without its trailing newline. The status and headers
// are ignored. The body has no normal end: any close by the client, clean or not, makes the next
// read return kBroken. OnGone reports only a reset that no read has reported. Pings are answered
// while the body is being read. End performs the closing handshake, unless a Write is pending.
//
// Follows grpc-websocket-proxy, which etcd uses, except that the library omits the closing
// handshake.

#include <memory>
#include <string>

#include "net/http/exchange.h"
#include "net/http/server_connection.h"

namespace kvorum::http {

// Accepts the handshake of a client that sent `key`, adds `headers` to the response, and takes over
// the connection. Call it on the server's thread. REQUIRES: the handshake is valid, no bytes after
// it have been read, and `key` is 16 bytes in base64.
std::shared_ptr<Exchange> NewWebSocketExchange(std::shared_ptr<ServerConnection> connection,
                                               const std::string& key, Request request,
                                               const Headers& headers);

}  // namespace kvorum::http
