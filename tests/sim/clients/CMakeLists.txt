# The seeded workload, which calls the production RPC services in process.
kvorum_library(kvorum_sim_clients
  SOURCES
    auth_client.cc
    client.cc
    endpoint.cc
    kv_client.cc
    lease_client.cc
    lock_client.cc
    operator_client.cc
    rpc.cc
    session.cc
    watch_client.cc
    workload.cc
  DEPS kvorum_sim_check kvorum_api)
kvorum_allow_own_types(kvorum_sim_clients)

kvorum_test(sim_event_loop_test SLOW
  SOURCES event_loop_task_test.cc
  DEPS kvorum_sim_scheduler kvorum_api)
