kvorum_test(protojson_test PROGRAM api_tests
  SOURCES protojson/json_parser_test.cc
  DEPS kvorum_protojson
  LABELS unit asan)
kvorum_test(srv_lookup_test PROGRAM server_tests
  SOURCES dial/srv_lookup_test.cc
  DEPS kvorum_dial kvorum_testing)
add_subdirectory(http)
add_subdirectory(tls)
