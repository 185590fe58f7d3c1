# The network front end. Only listener/, http/ and front_end.cc use Beast and Asio, and only http/
# and grpc/transport/ use nghttp2. The gRPC library provides grpc::Status and the tracing client.
kvorum_library(kvorum_api
  SOURCES
    errors.cc
    front_end.cc
    # The small folders come first, so that they are compiled as one batch.
    grpc/transport/grpc_connection.cc
    grpc/transport/grpc_head.cc
    grpc/transport/grpc_session.cc
    grpc/transport/local_call.cc
    grpc/transport/output_buffer.cc
    tracing/call_trace.cc
    tracing/operation_spans.cc
    tracing/otlp.cc
    tracing/sampling.cc
    tracing/span_exporter.cc
    tracing/tracer.cc
    grpc/auth_service.cc
    grpc/backup_stream.cc
    grpc/byte_buffer.cc
    grpc/call.cc
    grpc/call_metrics.cc
    grpc/client_watch.cc
    grpc/cluster_service.cc
    grpc/contender.cc
    grpc/contest.cc
    grpc/downgrade_target.cc
    grpc/election_service.cc
    grpc/grpc_front.cc
    grpc/header_trace.cc
    grpc/health_service.cc
    grpc/inflate.cc
    grpc/interceptors.cc
    grpc/key_watch.cc
    grpc/keyed_lock.cc
    grpc/kv_service.cc
    grpc/lease_service.cc
    grpc/list_reader.cc
    grpc/lock_service.cc
    grpc/maintenance_service.cc
    grpc/output_batch.cc
    grpc/poll_turn.cc
    grpc/queue.cc
    grpc/request_stats.cc
    grpc/range_calls.cc
    grpc/admission.cc
    grpc/read_size.cc
    grpc/client_evictor.cc
    grpc/eviction.cc
    grpc/page_blocks.cc
    grpc/response_budget.cc
    grpc/response_compressor.cc
    grpc/service.cc
    grpc/authenticator.cc
    grpc/await_server.cc
    grpc/slow_read.cc
    grpc/splice.cc
    grpc/stream_registry.cc
    grpc/unserved_method.cc
    grpc/watch_queue.cc
    grpc/watch_service.cc
    grpc/wire.cc
    http/access_policy.cc
    http/gateway/gateway.cc
    http/gateway/gateway_stream.cc
    http/gateway/large_responses.cc
    http/gateway/json_cutter.cc
    http/gateway/json_parser.cc
    http/gateway/json_printer.cc
    http/gateway/json_reader.cc
    http/gateway/json_scanner.cc
    http/gateway/json_values.cc
    http/gateway/messages.cc
    http/gateway/metadata.cc
    http/gateway/replies.cc
    http/gateway/routes.cc
    http/gateway/websocket.cc
    http/gzip.cc
    http/health.cc
    http/http2_exchange.cc
    http/http2_headers.cc
    http/http2_requests.cc
    http/io_executor.cc
    http/metrics.cc
    http/pprof_file.cc
    http/probes.cc
    http/profiles.cc
    http/read_check.cc
    http/router.cc
    http/vars.cc
    http/version.cc
    listener/endpoints.cc
    listener/port_mux.cc
    listener/socket.cc
    message_budget.cc
    validate.cc
  DEPS
    kvorum_server kvorum_server_flags kvorum_server_http kvorum_server_tls kvorum_proto kvorum_base
    gRPC::grpc++ absl::synchronization absl::strings absl::cord
    Boost::headers nlohmann_json::nlohmann_json ZLIB::ZLIB
    PkgConfig::NGHTTP2
    Threads::Threads)

# cpu_profile.cc replaces one object file of the static profiler library. The others need no further
# library at run time.
if(KVORUM_SANITIZE)
  target_sources(kvorum_api PRIVATE http/cpu_profile_missing.cc)
else()
  find_library(KVORUM_LIBPROFILER libprofiler.a REQUIRED)
  target_sources(kvorum_api PRIVATE http/cpu_profile.cc)
  target_link_libraries(kvorum_api PUBLIC ${KVORUM_LIBPROFILER})
endif()

kvorum_allow_own_types(kvorum_api)
