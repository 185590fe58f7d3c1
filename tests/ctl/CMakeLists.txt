# tests/compat/kvorumctl runs the program against real clusters.
kvorum_test(ctl_test
  SOURCES
    client/connection_errors_test.cc
    client/options_test.cc
    restore/restore_test.cc
    status/diagnosis_test.cc
    status/probe_test.cc
    status/report_test.cc
  DEPS kvorum_ctl kvorum_mvcc kvorum_testing)
target_compile_definitions(ctl_test PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# tests/compat/activity runs these commands against real clusters.
kvorum_test(ctl_activity_test
  SOURCES history/history_test.cc top/top_test.cc
  DEPS kvorum_ctl)
