kvorum_library(kvorum_base
  SOURCES
    check.cc
    cond_var.cc
    copy_file.cc
    crash_handler.cc
    crash_line.cc
    crc32c.cc
    descriptor_limit.cc
    durable_dirs.cc
    env.cc
    env_posix.cc
    go_duration.cc
    go_errno.cc
    go_quote.cc
    hosts_file.cc
    human_bytes.cc
    ip_address.cc
    log.cc
    log_backups.cc
    log_buffer.cc
    log_descriptor.cc
    log_format.cc
    log_journal.cc
    log_rotation.cc
    log_sink.cc
    look_up_host.cc
    memory_limit.cc
    metrics.cc
    metrics_text.cc
    missing_room.cc
    process_metrics.cc
    random.cc
    sha1.cc
    sha256.cc
    socket_address.cc
    socket_file.cc
    stack_trace.cc
    status.cc
    system_clock.cc
    types.cc
    unsynced_env.cc
    utf8.cc
    wakeup_batch.cc
    worker_pool.cc
    yielding_thread.cc
  DEPS
    absl::status absl::statusor absl::synchronization absl::strings
    absl::symbolize absl::cleanup absl::time
    OpenSSL::Crypto
    PkgConfig::PROMETHEUS PkgConfig::SYSTEMD
    Threads::Threads
    ZLIB::ZLIB)
# Private, because only the log sinks include spdlog's headers.
target_link_libraries(kvorum_base PRIVATE spdlog::spdlog)
# Separate object files, so that only programs with failpoints link them.
target_sources(kvorum_base PRIVATE failpoint_registry.cc failpoint_terms.cc)

if(NOT KVORUM_SANITIZE)
  # Only for programs that install the crash handler.
  add_library(kvorum_thread_signal_stacks OBJECT thread_signal_stacks.cc)
  target_link_libraries(kvorum_thread_signal_stacks PRIVATE kvorum_base ${CMAKE_DL_LIBS})
endif()

if(KVORUM_SANITIZE MATCHES "thread")
  # An object library, because the linker drops unreferenced members of an archive.
  add_library(kvorum_tsan_absl_mutex OBJECT tsan_absl_mutex.cc)
  target_link_libraries(kvorum_tsan_absl_mutex PRIVATE absl::synchronization)
  target_sources(kvorum_base INTERFACE $<TARGET_OBJECTS:kvorum_tsan_absl_mutex>)
endif()
