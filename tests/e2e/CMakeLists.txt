# End-to-end tests that run real processes: the server binary and Debian's etcdctl.
set(precompiled_headers grpc_headers)

kvorum_library(kvorum_e2e SOURCES process.cc units.cc cluster.cc DEPS Threads::Threads GTest::gtest)
target_compile_definitions(kvorum_e2e
  PRIVATE KVORUM_DEFAULT_BIN="$<TARGET_FILE:kvorum>"
  PUBLIC KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
add_dependencies(kvorum_e2e kvorum)

kvorum_test_program(disk_tests)

# Crash tests, which kill a process before a chosen disk operation.
add_library(halting_library MODULE preload/halting_library.cc)
target_link_libraries(halting_library PRIVATE ${CMAKE_DL_LIBS})
kvorum_library(kvorum_e2e_crash
  SOURCES client.cc crash/crash_rounds.cc halting_disk.cc history.cc small_disk.cc
  DEPS kvorum_e2e kvorum_proto_grpc)
target_compile_definitions(kvorum_e2e_crash
  PRIVATE HALTING_LIBRARY="$<TARGET_FILE:halting_library>")
add_dependencies(kvorum_e2e_crash halting_library)
kvorum_test(compaction_crash_test PROGRAM disk_tests SLOW
  SOURCES crash/compaction_crash_test.cc
  DEPS kvorum_base kvorum_e2e_crash
  LABELS e2e crash
  TIMEOUT 1200)
kvorum_test(defragment_crash_test PROGRAM disk_tests SLOW
  SOURCES crash/defragment_crash_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e crash
  TIMEOUT 1200)
kvorum_test(full_disk_test PROGRAM disk_tests SLOW
  SOURCES full_disk_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e
  TIMEOUT 1200)
kvorum_test(file_system_test PROGRAM disk_tests SLOW
  SOURCES file_system_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e
  TIMEOUT 600)
kvorum_test(lost_directory_test PROGRAM disk_tests SLOW
  SOURCES lost_directory_test.cc
  DEPS kvorum_base kvorum_e2e_crash
  LABELS e2e
  TIMEOUT 900)
kvorum_test(snapshot_crash_test PROGRAM disk_tests SLOW
  SOURCES crash/snapshot_crash_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e crash
  TIMEOUT 2400)
kvorum_test(snapshot_space_test PROGRAM disk_tests SLOW
  SOURCES snapshot_space_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e crash
  TIMEOUT 1200)
kvorum_test(restore_crash_test PROGRAM disk_tests SLOW
  SOURCES crash/restore_crash_test.cc
  DEPS kvorum_e2e_crash
  LABELS e2e crash
  TIMEOUT 1200)
target_compile_definitions(disk_tests PRIVATE KVORUMUTL="$<TARGET_FILE:kvorumutl>")
add_dependencies(disk_tests kvorumutl)
kvorum_test(e2e_health_test SLOW
  SOURCES frozen_disk.cc health_test.cc
  DEPS kvorum_e2e_crash GTest::gmock nlohmann_json::nlohmann_json
  LABELS e2e
  TIMEOUT 1200)
target_compile_definitions(e2e_health_test PRIVATE
  KVORUMCTL_PROGRAM="$<TARGET_FILE:kvorumctl>"
  STALLED_DISK_LIBRARY="$<TARGET_FILE:stalled_disk>")
add_dependencies(e2e_health_test kvorumctl stalled_disk)
if(KVORUM_FAILPOINTS)
  kvorum_test(failpoint_crash_test SLOW
    SOURCES crash/failpoint_crash_test.cc
    DEPS kvorum_e2e_crash
    LABELS e2e crash
    TIMEOUT 1200)
endif()

kvorum_test(copies_test PROGRAM disk_tests SLOW
  SOURCES copies_test.cc
  DEPS kvorum_e2e GTest::gmock
  LABELS e2e
  TIMEOUT 600)

add_library(stepped_clock MODULE preload/stepped_clock.cc)
target_link_libraries(stepped_clock PRIVATE ${CMAKE_DL_LIBS})
kvorum_test(clock_step_test PROGRAM disk_tests SLOW
  SOURCES clock_step_test.cc
  DEPS kvorum_e2e
  LABELS e2e
  TIMEOUT 300)
target_compile_definitions(disk_tests
  PRIVATE STEPPED_CLOCK_LIBRARY="$<TARGET_FILE:stepped_clock>")
add_dependencies(disk_tests stepped_clock)

add_library(large_host MODULE preload/large_host.cc)
target_link_libraries(large_host PRIVATE ${CMAKE_DL_LIBS})
add_library(stalled_disk MODULE preload/stalled_disk.cc)
target_link_libraries(stalled_disk PRIVATE ${CMAKE_DL_LIBS})
add_library(other_name_server MODULE preload/other_name_server.cc)
target_link_libraries(other_name_server PRIVATE ${CMAKE_DL_LIBS})
kvorum_test_parts(e2e_test
  DEPS kvorum_e2e_crash kvorum_testing kvorum_proto_grpc
  LABELS e2e
  PARTS
    auto_compaction_test auto_compaction_test.cc 120
    bad_input_test bad_input_test.cc 300
    waiter_queue_test waiter_queue_test.cc 120
    e2e_cluster_test cluster_test.cc 900
    e2e_cpu_budget_test cpu_budget_test.cc 120
    e2e_flags_test flags_test.cc 120
    etcdctl_test etcdctl_test.cc 300
    format_test format_test.cc 300
    peer_tls_test peer_tls_test.cc 300
    stalled_waiter_test stalled_waiter_test.cc 300
    start_test start_test.cc 120
  SLOW_PARTS
    backup_test backup_test.cc 120
    certs_test certs_test.cc 300
    check_config_test check_config_test.cc 300
    e2e_discovery_test discovery_test.cc 300
    e2e_quota_test quota_test.cc 120
    e2e_log_test log_test.cc 300
    scraper_test scraper_test.cc 300
    e2e_tracing_test tracing_test.cc 300
    units_test units_test.cc 120)
kvorum_test(kill_test PROGRAM e2e_test SOURCES crash/kill_test.cc LABELS e2e crash TIMEOUT 1200)
target_compile_definitions(e2e_test PRIVATE
  KVORUMUTL_PROGRAM="$<TARGET_FILE:kvorumutl>"
  LARGE_HOST_LIBRARY="$<TARGET_FILE:large_host>"
  STALLED_DISK_LIBRARY="$<TARGET_FILE:stalled_disk>"
  OTHER_NAME_SERVER_LIBRARY="$<TARGET_FILE:other_name_server>")
add_dependencies(e2e_test kvorumutl large_host stalled_disk other_name_server)

# Runbook tests, which run the commands that operators type. Each runs for seconds.
kvorum_library(kvorum_e2e_runbook SOURCES runbooks/runbook.cc DEPS kvorum_e2e GTest::gmock)
target_compile_definitions(kvorum_e2e_runbook
  PRIVATE KVORUMUTL_DIR="$<TARGET_FILE_DIR:kvorumutl>")
add_dependencies(kvorum_e2e_runbook kvorumutl)
add_library(fast_clock MODULE preload/fast_clock.cc)
target_link_libraries(fast_clock PRIVATE ${CMAKE_DL_LIBS})
kvorum_test_parts(runbooks
  DEPS kvorum_e2e_runbook
  LABELS e2e
  SLOW_PARTS
    auto_join_runbook runbooks/auto_join_runbook.cc 900
    backup_runbook runbooks/backup_runbook.cc 300
    compaction_runbook runbooks/compaction_runbook.cc 300
    kubernetes_restore_runbook runbooks/kubernetes_restore_runbook.cc 300
    mirror_runbook runbooks/mirror_runbook.cc 300
    quota_runbook runbooks/quota_runbook.cc 300
    restore_runbook runbooks/restore_runbook.cc 300
    utl_progress_test runbooks/progress_test.cc 300)
target_compile_definitions(runbooks PRIVATE FAST_CLOCK_LIBRARY="$<TARGET_FILE:fast_clock>")
add_dependencies(runbooks fast_clock)
