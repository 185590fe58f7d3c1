# Cluster discovery for a member that has no data yet. Start reading at find_cluster.h. Only
# server/main depends on this library. It uses gRPC as a client.
kvorum_library(kvorum_server_discovery
  SOURCES
    find_cluster.cc
    grpc_registry.cc
    join_cluster.cc
    srv_cluster.cc
  DEPS
    kvorum_base kvorum_proto_grpc kvorum_server kvorum_server_dial kvorum_server_member
    kvorum_server_tls gRPC::grpc++ absl::strings)

# The part that kvorumctl shares, which must not link the server. srv_lookup.cc uses c-ares,
# which comes with gRPC.
kvorum_library(kvorum_server_dial
  SOURCES channels.cc srv_lookup.cc
  DEPS kvorum_base kvorum_server_tls gRPC::grpc++ PkgConfig::PC_CARES absl::strings)
# Newer c-ares deprecates functions whose replacements Debian 12's version lacks.
target_compile_definitions(kvorum_server_dial PRIVATE CARES_NO_DEPRECATED)
