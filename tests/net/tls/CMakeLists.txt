kvorum_test(tls_test PROGRAM network_tests
  SOURCES
    context_test.cc
    expiry_test.cc
    fixture.cc
    flag_errors_test.cc
    garbage_test.cc
    groups_test.cc
    open_sessions_test.cc
    pem_test.cc
    components_test.cc
    refusal_test.cc
    remote_problems_test.cc
    reverse_lookup_test.cc
    self_signed_test.cc
    session_test.cc
    stream_test.cc
    verify_test.cc
  DEPS kvorum_tls kvorum_testing
  LABELS unit asan)
# One end of a connection; the other is Go's.
add_executable(tls_echo tls_echo.cc)
target_link_libraries(tls_echo PRIVATE kvorum_tls)
# Verifies the chains that a Go test generates.
add_executable(chain_verdicts chain_verdicts.cc)
target_link_libraries(chain_verdicts PRIVATE kvorum_tls)
