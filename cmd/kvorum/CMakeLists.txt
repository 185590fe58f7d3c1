# The server program, which is the only target that depends on every layer. Start with main.cc.
add_subdirectory(flags)

# The steps of startup that tests call too.
kvorum_library(kvorum_startup COLD
  SOURCES
    auto_tls.cc
    certificate_files.cc
    check_config.cc
    cpu_report.cc
    features.cc
    guard_directories.cc
    init_daemon.cc
    memory_lock.cc
    preflight.cc
    release_pages.cc
    restart.cc
    signals.cc
    start_check.cc
    upgrade_guard.cc
  DEPS kvorum_features kvorum_flags kvorum_server_discovery)
kvorum_library(kvorum_thread_limit SOURCES thread_limit.cc DEPS kvorum_base)
# For builds with KVORUM_FAILPOINTS, and tests.
kvorum_library(kvorum_failpoint_port SOURCES failpoint_port.cc DEPS kvorum_http kvorum_base)

# An object library, so that the static server can be linked without linking the regular one.
add_library(kvorum_main OBJECT)
kvorum_cold_sources(kvorum_main main.cc)
kvorum_use_headers(kvorum_main)
target_link_libraries(kvorum_main PUBLIC kvorum_startup kvorum_thread_limit)

add_executable(kvorum)
target_link_libraries(kvorum PRIVATE kvorum_main)
kvorum_link_hot_code_first(kvorum)
if(NOT KVORUM_SANITIZE)  # the sanitizers bring their own allocator
  target_sources(kvorum_main PRIVATE allocator.cc)
  target_link_libraries(kvorum_main PUBLIC PkgConfig::PC_JEMALLOC)
  target_link_libraries(kvorum PRIVATE kvorum_thread_signal_stacks)
endif()
if(KVORUM_FAILPOINTS)
  target_link_libraries(kvorum_main PUBLIC kvorum_failpoint_port)
endif()
set_target_properties(kvorum PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
