kvorum_test(auto_tls_test PROGRAM server_tests
  SOURCES auto_tls_test.cc memory_lock_test.cc
  DEPS kvorum_startup kvorum_testing)
kvorum_test(guard_directories_test
  SOURCES data_files_test.cc guard_directories_test.cc upgrade_guard_test.cc
  DEPS kvorum_startup kvorum_testing)
target_compile_definitions(guard_directories_test PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
kvorum_test(thread_limit_test SOURCES thread_limit_test.cc DEPS kvorum_thread_limit)
kvorum_test(failpoint_port_test PROGRAM network_tests
  SOURCES failpoint_port_test.cc
  DEPS kvorum_failpoint_port)
add_subdirectory(flags)
