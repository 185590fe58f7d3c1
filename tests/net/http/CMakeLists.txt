kvorum_test(http1_test PROGRAM network_tests
  SOURCES
    client/client_connection_test.cc
    client/proxy_rules_test.cc
    client/source_addresses_test.cc
    disconnect_test.cc
    io_loop_test.cc
    linger_test.cc
    listen_test.cc
    parser_test.cc
    tls_handshaker_test.cc
  DEPS kvorum_http
  LABELS unit asan)
