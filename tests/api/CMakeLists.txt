set(test_headers grpc_headers)

# The fakes are compiled once, because the generated client stubs dominate the build time here.
kvorum_library(kvorum_api_testing
  SOURCES
    fake_server.cc
    fake_watchable_store.cc
  DEPS kvorum_api kvorum_proto_grpc)

# This test is a separate program because it replaces operator new.
kvorum_test(api_validate_test
  SOURCES downgrade_target_test.cc errors_test.cc validate_test.cc
  DEPS kvorum_api)

kvorum_test_program(api_tests)
kvorum_test(api_grpc_test PROGRAM api_tests
  SOURCES
    auth_service_test.cc
    backup_stream_test.cc
    cluster_service_test.cc
    deadline_test.cc
    front_end_test.cc
    header_trace_test.cc
    http/gateway/gateway_test.cc
    http/gateway/websocket_test.cc
    inflate_test.cc
    known_holes_test.cc
    kv_service_test.cc
    lease_service_test.cc
    maintenance_service_test.cc
    memory_limit_test.cc
    metrics_test.cc
    request_stats_test.cc
    range_stream_test.cc
    page_blocks_test.cc
    ping_test.cc
    response_budget_test.cc
    response_compressor_test.cc
    client_isolation_test.cc
    stall_detector_test.cc
    slow_read_test.cc
    splice_test.cc
    watch_service_test.cc
    wire_test.cc
  DEPS kvorum_api_testing
  TIMEOUT 300)

kvorum_test(api_tracing_test PROGRAM api_tests
  SOURCES
    tracing/call_trace_test.cc
    tracing/otlp_test.cc
    tracing/sampling_test.cc
    tracing/span_exporter_test.cc
    tracing/tracer_test.cc
  DEPS kvorum_api_testing
  TIMEOUT 120)

kvorum_test(api_transport_test PROGRAM api_tests
  SOURCES
    listener/socket_test.cc
    queue_test.cc
    transport/grpc_head_test.cc
    transport/grpc_session_test.cc
    transport/output_buffer_test.cc
  DEPS kvorum_api)

kvorum_test(api_session_property_test
  SOURCES transport/grpc_session_property_test.cc
  DEPS kvorum_api)

kvorum_test(api_tls_test PROGRAM api_tests
  SOURCES
    graceful_close_test.cc
    listener/endpoints_test.cc
    tls_front_end_test.cc
  DEPS kvorum_api_testing kvorum_testing
  TIMEOUT 120)

kvorum_test(api_http_test PROGRAM api_tests
  SOURCES
    http/access_policy_test.cc
    http/gateway/json_cutter_test.cc
    http/gateway/json_parser_test.cc
    http/gateway/json_workers_test.cc
    http/gzip_test.cc
    http/http2_requests_test.cc
    http/http_server_test.cc
    http/profiles_test.cc
  DEPS kvorum_api_testing)
