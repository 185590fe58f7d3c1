kvorum_library(kvorum_sim_backend
  SOURCES
    memory_backend.cc
    row_files.cc
  DEPS kvorum_mvcc)
kvorum_allow_own_types(kvorum_sim_backend)

kvorum_test(sim_backend_test SLOW
  SOURCES
    backend_contract_test.cc
    memory_backend_test.cc
  DEPS kvorum_sim_backend kvorum_testing)
target_compile_options(sim_backend_test PRIVATE -O0)
