kvorum_test(backup_restore_test
  SOURCES restore_test.cc verify_test.cc
  DEPS kvorum_backup_restore kvorum_testing)
