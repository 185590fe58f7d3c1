kvorum_test(backup_upload_test
  SOURCES apply_history_test.cc
  DEPS kvorum_server kvorum_testing)
