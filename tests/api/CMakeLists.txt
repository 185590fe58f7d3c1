set(precompiled_headers grpc_headers)

# The fakes are compiled once, because the generated client stubs dominate the build time here.
kvorum_library(kvorum_api_testing
  SOURCES
    fake_server.cc
    fake_watchable_store.cc
  DEPS kvorum_api kvorum_proto_grpc)

# This test is a separate program because it replaces operator new.
kvorum_test(api_validate_test
  SOURCES services/downgrade_target_test.cc wire/errors_test.cc wire/validate_test.cc
  DEPS kvorum_api)

kvorum_test(budget_concurrency_test
  SOURCES wire/budget_concurrency_test.cc
  DEPS kvorum_api
  LABELS unit threads)

kvorum_test(api_grpc_test PROGRAM api_tests
  SOURCES
    http/gateway/gateway_test.cc
    http/gateway/websocket_test.cc
    main/front_end_test.cc
    main/shedding_test.cc
    rpc/client_isolation_test.cc
    rpc/deadline_test.cc
    rpc/header_trace_test.cc
    rpc/metrics_test.cc
    rpc/request_stats_test.cc
    rpc/response_compressor_test.cc
    rpc/write_admission_test.cc
    rpc/write_window_test.cc
    services/auth_service_test.cc
    services/snapshot_stream_test.cc
    services/cluster_service_test.cc
    services/keep_alive_pipeline_test.cc
    services/kv_service_test.cc
    services/lease_service_test.cc
    services/maintenance_service_test.cc
    services/memory_limit_test.cc
    services/range_stream_test.cc
    services/slow_read_test.cc
    services/watch_service_test.cc
    transport/inflate_test.cc
    transport/known_vulnerabilities_test.cc
    transport/ping_test.cc
    transport/stall_detector_test.cc
    wire/page_blocks_test.cc
    wire/response_budget_test.cc
    wire/splice_test.cc
    wire/wire_test.cc
  DEPS kvorum_api_testing
  TIMEOUT 600
  LABELS unit asan)

kvorum_test(api_tracing_test PROGRAM api_tests
  SOURCES
    tracing/call_trace_test.cc
    tracing/otlp_test.cc
    tracing/sampling_test.cc
    tracing/span_exporter_test.cc
    tracing/tracer_test.cc
  DEPS kvorum_api_testing
  TIMEOUT 300)

kvorum_test(api_transport_test PROGRAM api_tests
  SOURCES
    listener/socket_test.cc
    transport/grpc_headers_test.cc
    transport/grpc_session_test.cc
    transport/output_buffer_test.cc
  DEPS kvorum_api
  LABELS unit asan)

# This program is small, because CI also builds it with ThreadSanitizer.
kvorum_test(api_threads_test
  SOURCES
    async/event_loop_test.cc
    async/task_test.cc
    listener/handshake_queue_test.cc
    listener/port_mux_test.cc
    main/event_loops_test.cc
    transport/grpc_connection_test.cc
  DEPS kvorum_api kvorum_testing
  LABELS unit threads)
kvorum_allow_own_types(api_threads_test)

# This program must not link kvorum_features.
kvorum_test(featureless_member_test
  SOURCES main/featureless_member_test.cc
  DEPS kvorum_api kvorum_proto_grpc)

kvorum_test(api_session_property_test SLOW
  SOURCES transport/grpc_session_property_test.cc
  DEPS kvorum_api)

kvorum_test(api_tls_test PROGRAM api_tests
  SOURCES
    listener/endpoints_test.cc
    main/graceful_close_test.cc
    main/tls_front_end_test.cc
  DEPS kvorum_api_testing kvorum_testing
  TIMEOUT 300
  LABELS unit asan)

kvorum_test(api_http_test PROGRAM api_tests
  SOURCES
    http/access_policy_test.cc
    http/gateway/json_framer_test.cc
    http/gateway/json_workers_test.cc
    http/gzip_test.cc
    http/http2_requests_test.cc
    http/http_server_test.cc
    http/profiles_test.cc
  DEPS kvorum_api_testing
  LABELS unit asan)
