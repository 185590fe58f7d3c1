kvorum_test(peer_test PROGRAM network_tests
  SOURCES
    cluster.cc
    codec/codec_test.cc
    codec/renewal_codec_test.cc
    codec/stream_codec_test.cc
    digest_report_test.cc
    fake_handler.cc
    messages.cc
    messages/duplicate_guard_test.cc
    messages/message_queue_test.cc
    raw_http.cc
    requests/lease_forwarding_test.cc
    requests/peer_client_test.cc
    requests/renewal_batcher_test.cc
    requests/renewal_receiver_test.cc
    snapshots/checkpoint_upload_test.cc
    tls_fixture.cc
    transport/routes_test.cc
    transport/tls_reload_test.cc
    transport/transport_test.cc
    transport/transport_tls_test.cc
    transport/url_choice_test.cc
  DEPS kvorum_server_peer kvorum_testing
  LABELS unit asan)
# The other end of tests/compat/peer_test.go.
add_executable(peer_echo)
kvorum_sources(peer_echo fake_handler.cc peer_echo.cc)
target_link_libraries(peer_echo PRIVATE kvorum_server_peer)
