set(precompiled_headers gtest_headers)

kvorum_test(base_test
  SOURCES
    backoff_test.cc
    bytes_test.cc
    check_test.cc
    crc32c_test.cc
    files/copy_file_test.cc
    files/descriptor_limit_test.cc
    files/durable_dirs_test.cc
    files/env_posix_test.cc
    files/env_test.cc
    files/file_releaser_test.cc
    files/pinned_env_test.cc
    files/replace_file_test.cc
    files/unsynced_env_test.cc
    files/unused_path_test.cc
    go/go_duration_test.cc
    go/human_bytes_test.cc
    json_string_test.cc
    log/log_buffer_test.cc
    log/log_descriptor_test.cc
    log/log_format_test.cc
    log/log_rotation_test.cc
    log/log_sampler_test.cc
    log/log_setup_test.cc
    log/log_test.cc
    metrics/metrics_test.cc
    net/hosts_file_test.cc
    net/ip_address_test.cc
    net/socket_address_test.cc
    net/socket_file_test.cc
    random_test.cc
    release_test.cc
    sha256_test.cc
    start_thread_test.cc
    status_test.cc
    text_test.cc
    threads/bounded_queue_test.cc
    threads/cgroup_quota_test.cc
    threads/cond_var_test.cc
    threads/cpu_budget_test.cc
    threads/low_priority_thread_test.cc
    threads/wakeup_batch_test.cc
    threads/worker_pool_test.cc
    url_credentials_test.cc
    utf8_test.cc
    varint_test.cc
  DEPS kvorum_base kvorum_testing nlohmann_json::nlohmann_json
    kvorum_spdlog ZLIB::ZLIB)
kvorum_test(tsan_absl_mutex_test
  SOURCES threads/tsan_absl_mutex_test.cc
  DEPS kvorum_base
  LABELS unit threads)
kvorum_test(sharded_test
  SOURCES sharded_test.cc
  DEPS kvorum_base
  LABELS unit threads)
if(NOT KVORUM_SANITIZE)  # the sanitizers handle these signals themselves
  kvorum_test(crash_handler_test
    SOURCES log/crash_handler_test.cc
    DEPS kvorum_base kvorum_thread_signal_stacks nlohmann_json::nlohmann_json)
endif()
kvorum_test(failpoint_test
  SOURCES
    failpoint/failpoint_terms_test.cc
    failpoint/failpoint_test.cc
  DEPS kvorum_base kvorum_testing)
target_compile_definitions(failpoint_test PRIVATE KVORUM_FAILPOINTS)
