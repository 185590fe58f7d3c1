kvorum_test(discovery_test PROGRAM server_tests
  SOURCES
    grpc_registry_test.cc
    join_cluster_test.cc
    srv_cluster_test.cc
  DEPS kvorum_server_discovery kvorum_testing)
