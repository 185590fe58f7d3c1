# The deterministic cluster simulator (tests/sim/README.md).

add_subdirectory(backend)
add_subdirectory(check)

# The sanitizers intercept the functions that system_calls.cc replaces, and do not follow fibers.
if(KVORUM_SANITIZE OR KVORUM_FUZZ)
  return()
endif()

add_subdirectory(clients)

kvorum_library(kvorum_sim_scheduler
  SOURCES
    scheduler/fiber.cc
    scheduler/seeded_scheduler.cc
    scheduler/system_calls.cc
    scheduler/trace.cc
  DEPS kvorum_base)

kvorum_library(kvorum_sim_cluster
  SOURCES
    corruption.cc
    disk.cc
    fault_injector.cc
    host_faults.cc
    member_probe.cc
    membership_changer.cc
    network.cc
    node.cc
    peer_endpoint.cc
    peer_joins.cc
    peer_requests.cc
    procedures.cc
    removal_checker.cc
    settings.cc
    simulated_cluster.cc
    simulation.cc
    size_checker.cc
    unsynced_records.cc
    volume_faults.cc
  DEPS kvorum_sim_backend kvorum_sim_check kvorum_sim_clients kvorum_sim_scheduler kvorum_server
    kvorum_backup_restore kvorum_features kvorum_startup kvorum_testing kvorum_utl)
kvorum_sources(kvorum_sim_cluster
  backup/backup_accident.cc backup/faulty_target.cc backup/restore_checker.cc
  backup/simulated_backup.cc)
kvorum_allow_own_types(kvorum_sim_cluster)

add_executable(kvorum_sim)
kvorum_sources(kvorum_sim main.cc seed_runner.cc)
target_link_libraries(kvorum_sim PRIVATE kvorum_sim_cluster)

# Unlike other tests, the simulator runs for longer than it compiles. The precompiled headers
# require -O0.
foreach(target kvorum_sim kvorum_sim_backend kvorum_sim_check kvorum_sim_clients kvorum_sim_cluster
    kvorum_sim_scheduler)
  set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  target_compile_options(${target} PRIVATE -O1)
endforeach()

kvorum_test(sim_scheduler_test SLOW
  SOURCES scheduler/seeded_scheduler_test.cc
  DEPS kvorum_sim_scheduler)

kvorum_test_entry(sim_replay_test SLOW NEEDS kvorum_sim
  COMMAND ${CMAKE_COMMAND} -DSIMULATOR=$<TARGET_FILE:kvorum_sim>
    -P ${CMAKE_CURRENT_SOURCE_DIR}/replay_test.cmake)

kvorum_test(sim_removed_leader_test SLOW SOURCES simulated_cluster_test.cc DEPS kvorum_sim_cluster)

kvorum_test_entry(sim_planted_patches_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted/run --check)
