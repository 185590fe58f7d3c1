# gRPC channels to a cluster, and the SRV lookup of its members. srv_lookup.cc uses c-ares, which
# comes with gRPC.
kvorum_library(kvorum_dial COLD
  SOURCES channels.cc srv_lookup.cc
  DEPS kvorum_base kvorum_tls gRPC::grpc++ PkgConfig::PC_CARES absl::strings)
# Newer c-ares deprecates functions whose replacements Debian 12's version lacks.
target_compile_definitions(kvorum_dial PRIVATE CARES_NO_DEPRECATED)
