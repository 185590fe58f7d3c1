set(precompiled_headers gtest_headers)

kvorum_test_program(mvcc_tests)
kvorum_test(watch_test PROGRAM mvcc_tests
  SOURCES
    watch/interval_tree_test.cc
    watch/watch_catch_up_test.cc
    watch/watch_inbox_test.cc
    watch/watch_inline_test.cc
    watch/watch_progress_test.cc
    watch/watch_property_test.cc
    watch/watch_resume_test.cc
    watch/watch_store_test.cc
    watch/watchable_store_test.cc
  DEPS kvorum_mvcc kvorum_testing
  LABELS unit asan)
kvorum_test(mvcc_test PROGRAM mvcc_tests
  SOURCES
    backend/corruption_test.cc
    backend/directory/store_dir_test.cc
    backend/directory/store_version_test.cc
    backend/engine/checkpoint_test.cc
    backend/engine/no_space_recovery_test.cc
    backend/files/closable_env_test.cc
    backend/files/manifest_guard_test.cc
    backend/files/reserving_file_system_test.cc
    backend/files/torn_manifest_test.cc
    backend/history/history_scan_test.cc
    backend/read_only_test.cc
    backend/rocksdb_options_test.cc
    backend/row_summaries_test.cc
    backend/small_files_test.cc
    backend/status_convert_test.cc
    index/key_index_test.cc
    index/tree_index_test.cc
    index/value_cache_test.cc
    key_value_view_test.cc
    model.cc
    revision_set_test.cc
    revision_test.cc
    store/compaction_test.cc
    store/incremental_hash_test.cc
    store/large_txn_test.cc
    store/large_values_test.cc
    store/read_epochs_test.cc
    store/store_crash_test.cc
    store/store_digest_test.cc
    store/store_hash_test.cc
    store/store_load_test.cc
    store/store_property_test.cc
    store/store_test.cc
  DEPS kvorum_mvcc kvorum_testing
  SLOW_CASES
    Seeds/StoreCrashTest.*)
kvorum_test(store_concurrency_test
  SOURCES store/store_concurrency_test.cc
  DEPS kvorum_mvcc kvorum_testing
  LABELS unit threads)

kvorum_test(boltfile_test PROGRAM mvcc_tests
  SOURCES
    boltfile/checker_test.cc
    boltfile/corruption_test.cc
    boltfile/export_test.cc
    boltfile/file_checksum_test.cc
    boltfile/import_test.cc
    boltfile/meta_test.cc
    boltfile/reader_test.cc
    boltfile/round_trip_test.cc
    boltfile/update_test.cc
    boltfile/writer_test.cc
  DEPS kvorum_mvcc kvorum_testing rapidcheck rapidcheck_gtest
  LABELS unit asan)

# For tests/compat.
add_executable(boltfile_tool boltfile/boltfile_tool.cc)
target_link_libraries(boltfile_tool PRIVATE kvorum_mvcc)
