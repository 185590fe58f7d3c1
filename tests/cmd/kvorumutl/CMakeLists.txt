kvorum_test(utl_test
  SOURCES
    commands/backup_test.cc
    commands/check_test.cc
    commands/defrag_test.cc
    commands/export_test.cc
    commands/migrate_test.cc
    commands/prebuilt_backend_test.cc
    commands/restore_test.cc
    commands/salvage_test.cc
    commands/status_test.cc
    database/backup_archive_test.cc
    database/file_lock_test.cc
    database/history_hash_test.cc
    database/log_version_test.cc
    database/rewrite_test.cc
    reference_test.cc
  DEPS kvorum_utl kvorum_testing
  SLOW_CASES
    PrebuiltBackendTest.SurvivesAPowerLossAtEachSync)
target_compile_definitions(utl_test PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
