# tests/compat/kvorumctl runs the program against real clusters.
kvorum_test(ctl_test
  SOURCES
    client/connection_errors_test.cc
    client/options_test.cc
    restore/restore_test.cc
    status/report_test.cc
  DEPS kvorum_ctl kvorum_mvcc kvorum_testing)

# tests/compat/activity runs these commands against real clusters.
kvorum_test(ctl_activity_test
  SOURCES history/history_test.cc top/top_test.cc
  DEPS kvorum_ctl)
