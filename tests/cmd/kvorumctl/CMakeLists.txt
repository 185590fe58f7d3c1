kvorum_test_program(ctl_tests)
target_compile_definitions(ctl_tests PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# tests/compat/kvorumctl runs the program against real clusters.
kvorum_test(ctl_test PROGRAM ctl_tests
  SOURCES
    bug_report/redactor_test.cc
    client/connection_errors_test.cc
    client/options_test.cc
    reference_test.cc
    restore/kubernetes_test.cc
    restore/restore_test.cc
    status/report_test.cc
    status/stop_check_test.cc
  DEPS kvorum_ctl kvorum_mvcc kvorum_testing)

# tests/compat/activity runs these commands against real clusters.
kvorum_test(ctl_activity_test PROGRAM ctl_tests
  SOURCES history/history_test.cc history/time_bounds_test.cc top/top_test.cc
  DEPS kvorum_ctl)

# tests/compat/kvorumctl runs the command against real clusters.
kvorum_test(ctl_console_test PROGRAM ctl_tests
  SOURCES
    console/endpoints_test.cc
    console/login_test.cc
    console/loopback_test.cc
    console/request_table_test.cc
    console/rpc_relay_test.cc
    console/sessions_test.cc
    console/translation_test.cc
  DEPS kvorum_ctl kvorum_proto_grpc)
