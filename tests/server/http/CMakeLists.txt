kvorum_test(http1_test PROGRAM network_tests
  SOURCES
    disconnect_test.cc
    linger_test.cc
    parser_test.cc
    proxy_rules_test.cc
  DEPS kvorum_server_http)
