kvorum_test(peer_test PROGRAM network_tests
  SOURCES
    checkpoint_upload_test.cc
    cluster.cc
    codec_test.cc
    digest_report_test.cc
    duplicate_guard_test.cc
    fake_handler.cc
    lease_forwarding_test.cc
    message_queue_test.cc
    messages.cc
    peer_client_test.cc
    raw_http.cc
    renewal_batcher_test.cc
    renewal_codec_test.cc
    renewal_receiver_test.cc
    routes_test.cc
    stream_codec_test.cc
    tls_fixture.cc
    tls_reload_test.cc
    transport_test.cc
    transport_tls_test.cc
    url_choice_test.cc
  DEPS kvorum_server_peer kvorum_testing
  LABELS unit asan)
# The other end of tests/compat/peer_test.go.
add_executable(peer_echo)
kvorum_sources(peer_echo fake_handler.cc peer_echo.cc)
target_link_libraries(peer_echo PRIVATE kvorum_server_peer)
