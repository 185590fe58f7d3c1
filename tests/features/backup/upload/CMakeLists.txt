kvorum_test(backup_upload_test PROGRAM backup_tests
  SOURCES
    apply_history_test.cc
    base_uploader_test.cc
    committed_log_test.cc
    handover_test.cc
    history_matcher_test.cc
    housekeeper_test.cc
    key_guard_test.cc
    restore_points_test.cc
    segment_uploader_test.cc
    timekeeper_test.cc
    timeline_finder_test.cc
  DEPS kvorum_features kvorum_testing)

kvorum_test(backup_drill_test PROGRAM backup_tests
  SOURCES drill_monitor_test.cc
  DEPS kvorum_features kvorum_testing)
target_compile_definitions(backup_tests PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
