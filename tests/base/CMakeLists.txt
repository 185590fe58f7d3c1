kvorum_test(base_test
  SOURCES
    bounded_queue_test.cc
    bytes_test.cc
    check_test.cc
    cond_var_test.cc
    copy_file_test.cc
    crc32c_test.cc
    descriptor_limit_test.cc
    durable_dirs_test.cc
    env_posix_test.cc
    env_test.cc
    go_duration_test.cc
    hosts_file_test.cc
    human_bytes_test.cc
    ip_address_test.cc
    log_buffer_test.cc
    log_descriptor_test.cc
    log_format_test.cc
    log_rotation_test.cc
    log_sampler_test.cc
    log_setup_test.cc
    log_test.cc
    memory_limit_test.cc
    metrics_test.cc
    random_test.cc
    sha256_test.cc
    start_thread_test.cc
    socket_address_test.cc
    socket_file_test.cc
    status_test.cc
    text_test.cc
    unsynced_env_test.cc
    utf8_test.cc
    wakeup_batch_test.cc
    yielding_thread_test.cc
  DEPS kvorum_base kvorum_testing nlohmann_json::nlohmann_json
    spdlog::spdlog ZLIB::ZLIB)
if(NOT KVORUM_SANITIZE)  # the sanitizers handle these signals themselves
  kvorum_test(crash_handler_test
    SOURCES crash_handler_test.cc
    DEPS kvorum_base kvorum_thread_signal_stacks nlohmann_json::nlohmann_json)
endif()
kvorum_test(failpoint_test
  SOURCES
    failpoint_terms_test.cc
    failpoint_test.cc
  DEPS kvorum_base kvorum_testing)
target_compile_definitions(failpoint_test PRIVATE KVORUM_FAILPOINTS)
