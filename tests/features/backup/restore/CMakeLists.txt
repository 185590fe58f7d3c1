kvorum_test(backup_restore_test PROGRAM backup_tests
  SOURCES
    histories_test.cc restore_points_test.cc restore_test.cc time_doubts_test.cc verify_test.cc
  DEPS kvorum_backup_restore kvorum_testing)
