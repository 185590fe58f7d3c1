kvorum_test(flags_test PROGRAM server_tests
  SOURCES
    config_file_test.cc
    discovery_options_test.cc
    flags_test.cc
    log_flags_test.cc
    syntax/go_flag_test.cc
    syntax/yaml_test.cc
    urls_test.cc
  DEPS kvorum_flags kvorum_testing)
target_compile_definitions(server_tests PRIVATE FLAGS_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}")
kvorum_test(backup_options_test SOURCES backup_options_test.cc DEPS kvorum_flags)
kvorum_test(own_settings_test
  SOURCES
    audit_options_test.cc
    container_doubts_test.cc
    derived_memory_limit_test.cc
    doubt_rules_test.cc
    flag_table_test.cc
    prefix_quota_flag_test.cc
    report_settings_test.cc
  DEPS kvorum_flags kvorum_testing)
target_compile_definitions(own_settings_test PRIVATE DOCS_DIR="${PROJECT_SOURCE_DIR}/docs")
