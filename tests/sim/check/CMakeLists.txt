kvorum_library(kvorum_sim_check
  SOURCES
    checkers.cc
    commit_checker.cc
    history.cc
    identity_checker.cc
    kv_model.cc
    leases.cc
    ledger.cc
    linearizability.cc
    liveness.cc
    locks.cc
    outcomes.cc
    permissions.cc
    raft_checker.cc
    state_checker.cc
    watches.cc
  DEPS kvorum_mvcc kvorum_proto kvorum_raft)
kvorum_allow_own_types(kvorum_sim_check)

kvorum_test(sim_check_test SLOW
  SOURCES
    commit_checker_test.cc
    identity_checker_test.cc
    leases_test.cc
    linearizability_test.cc
    liveness_test.cc
    locks_test.cc
    permissions_test.cc
    raft_checker_test.cc
    state_checker_test.cc
    watches_test.cc
  DEPS kvorum_sim_backend kvorum_sim_check kvorum_testing)
target_compile_options(sim_check_test PRIVATE -O0)
