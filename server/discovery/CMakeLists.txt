# Cluster discovery for a member that has no data yet. Start reading at find_cluster.h. Only
# cmd/kvorum depends on this library. It uses gRPC as a client.
kvorum_library(kvorum_server_discovery COLD
  SOURCES
    find_cluster.cc
    grpc_registry.cc
    join_cluster.cc
    srv_cluster.cc
  DEPS
    kvorum_base kvorum_proto_grpc kvorum_server kvorum_dial kvorum_server_member
    kvorum_tls gRPC::grpc++ absl::strings)
