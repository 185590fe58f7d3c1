# The network front end. Only async/, listener/, http/ and main/ use Asio, and only http/ and
# transport/ use nghttp2. The gRPC library provides grpc::Status and the tracing client.
kvorum_library(kvorum_api
  SOURCES
    async/cancellation_observer.cc
    async/edge_watch.cc
    async/event_loop.cc
    async/event_loops.cc
    async/keyed_lock.cc
    async/output_batch.cc
    http/access_policy.cc
    http/gateway/call_slots.cc
    http/gateway/gateway.cc
    http/gateway/gateway_stream.cc
    http/gateway/json_framer.cc
    http/gateway/large_responses.cc
    http/gateway/messages.cc
    http/gateway/metadata.cc
    http/gateway/replies.cc
    http/gateway/routes.cc
    http/gateway/websocket.cc
    http/health.cc
    http/http2_exchange.cc
    http/http2_headers.cc
    http/http2_requests.cc
    http/metrics.cc
    http/pprof_file.cc
    http/probes.cc
    http/profiles.cc
    http/read_check.cc
    http/router.cc
    http/vars.cc
    http/version.cc
    listener/endpoints.cc
    listener/handshake_queue.cc
    listener/port_mux.cc
    listener/socket.cc
    main/front_end.cc
    main/grpc_front.cc
    main/grpc_loop.cc
    main/rpc_deflector.cc
    rpc/admission.cc
    rpc/authenticator.cc
    rpc/await_server.cc
    rpc/call.cc
    rpc/call_metrics.cc
    rpc/client_evictor.cc
    rpc/eviction.cc
    rpc/header_trace.cc
    rpc/interceptors.cc
    rpc/read_size.cc
    rpc/request_stats.cc
    rpc/response_compressor.cc
    rpc/rpc_observer.cc
    rpc/service.cc
    rpc/stream_registry.cc
    rpc/unserved_method.cc
    rpc/write_window.cc
    services/auth_service.cc
    services/cluster_service.cc
    services/contender.cc
    services/downgrade_target.cc
    services/election_service.cc
    services/health_service.cc
    services/keep_alive_pipeline.cc
    services/key_watch.cc
    services/kv_service.cc
    services/lease_access.cc
    services/lease_service.cc
    services/lock_service.cc
    services/maintenance_service.cc
    services/range_calls.cc
    services/slow_read.cc
    services/snapshot_stream.cc
    services/waiter_queue.cc
    services/watch_queue.cc
    services/watch_service.cc
    tracing/call_trace.cc
    tracing/operation_spans.cc
    tracing/otlp.cc
    tracing/sampling.cc
    tracing/span_exporter.cc
    tracing/tracer.cc
    transport/grpc_connection.cc
    transport/grpc_headers.cc
    transport/grpc_session.cc
    transport/inflate.cc
    transport/local_call.cc
    transport/output_buffer.cc
    wire/byte_buffer.cc
    wire/errors.cc
    wire/gzip.cc
    wire/message_budget.cc
    wire/page_blocks.cc
    wire/response_budget.cc
    wire/splice.cc
    wire/validate.cc
    wire/wire.cc
  DEPS
    kvorum_server kvorum_http kvorum_tls kvorum_proto kvorum_base
    kvorum_protojson
    kvorum_build_info gRPC::grpc++ absl::synchronization absl::strings absl::cord
    Boost::headers nlohmann_json::nlohmann_json ZLIB::ZLIB
    PkgConfig::PC_NGHTTP2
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
