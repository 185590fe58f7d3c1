kvorum_test(utl_test
  SOURCES
    backup_archive_test.cc
    command_line_test.cc
    complete_test.cc
    console_log_test.cc
    defrag_test.cc
    export_test.cc
    file_lock_test.cc
    history_hash_test.cc
    log_version_test.cc
    migrate_test.cc
    output_test.cc
    progress_test.cc
    restore_test.cc
    rewrite_test.cc
    status_test.cc
  DEPS kvorum_utl kvorum_testing)
