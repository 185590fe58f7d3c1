# gRPC channels to a cluster, and the SRV lookup of its members. srv_lookup.cc uses c-ares, which
# comes with gRPC.
kvorum_library(kvorum_dial COLD
  SOURCES channels.cc library_log.cc srv_lookup.cc
  DEPS kvorum_base kvorum_tls gRPC::grpc++ protobuf::libprotobuf PkgConfig::PC_CARES absl::strings)
if(TARGET absl::log_initialize)
  target_link_libraries(kvorum_dial PRIVATE
    absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()
# Newer c-ares deprecates functions whose replacements Debian 12's version lacks.
target_compile_definitions(kvorum_dial PRIVATE CARES_NO_DEPRECATED)
