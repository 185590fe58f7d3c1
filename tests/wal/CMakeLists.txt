kvorum_test(wal_test
  SOURCES
    decoder_test.cc
    encoder_test.cc
    file_pipeline_test.cc
    inspect_test.cc
    log_reader_test.cc
    purge_test.cc
    repair_test.cc
    retained_entries_test.cc
    segment_test.cc
    snap/snap_db_test.cc
    snap/snapshotter_test.cc
    tail_writer_test.cc
    wal_crash_test.cc
    wal_test.cc
  DEPS kvorum_wal kvorum_testing
  LABELS unit asan
  SLOW_CASES
    Ends/WalCrashTest.*
    RepairTest.*IsJudgedAsByEtcd)
target_compile_definitions(wal_test PRIVATE WAL_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
