# HTTP: the message and exchange types for all ports, the HTTP/1.1 server of the client and peer
# ports, and the client for peer requests.
kvorum_library(kvorum_http
  SOURCES
    accept_encoding.cc
    acceptor.cc
    body_reader.cc
    client/client.cc
    client/client_connection.cc
    client/proxy_rules.cc
    client/proxy_selector.cc
    client/resolver.cc
    client/source_addresses.cc
    connection_exchange.cc
    io_loop.cc
    linger.cc
    listen.cc
    message.cc
    message_stream.cc
    parser.cc
    percent.cc
    port.cc
    server.cc
    server_connection.cc
    socket.cc
    tls_handshaker.cc
    url.cc
    websocket_exchange.cc
  DEPS
    kvorum_tls kvorum_base absl::strings absl::synchronization
    absl::time Boost::headers Threads::Threads)

kvorum_allow_own_types(kvorum_http)
