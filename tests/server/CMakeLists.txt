# All of these tests except the threads test run on FaultEnv and a manual clock.
kvorum_test(server_unit_test PROGRAM server_tests
  SOURCES
    apply/auth_applier_test.cc
    apply/backend_applier_test.cc
    apply/entry_applier_test.cc
    apply/logged_kinds_test.cc
    apply/quota_test.cc
    apply/range_test.cc
    apply/request_text_test.cc
    apply/slow_apply_test.cc
    apply/trace_log_test.cc
    apply/txn_test.cc
    auth/auth_store_test.cc
    auth/key_ranges_test.cc
    auth/permission_tree_test.cc
    compaction/auto_compactor_test.cc
    corruption/compact_hash_checker_test.cc
    corruption/etcd_differences_checker_test.cc
    corruption/periodic_checker_test.cc
    fatal_test.cc
    go_sort_test.cc
    health/checks_test.cc
    health/peer_view_test.cc
    health/slowness_check_test.cc
    lenient_protobuf_test.cc
    member_test.cc
    membership/membership_test.cc
    membership/same_machine_test.cc
    membership/same_urls_test.cc
    membership/strict_reconfig_test.cc
    memory_limit_test.cc
    own_facts_test.cc
    snapshot/snapshot_dispatcher_test.cc
    snapshot/snapshot_pacer_test.cc
    stages/apply_stage_test.cc
    stages/held_proposals_test.cc
    stages/job_stage_test.cc
    stages/leader_commit_test.cc
    stages/leader_transfers_test.cc
    stages/log_read_stage_test.cc
    stages/log_retention_test.cc
    stages/raft_loop_test.cc
    stages/read_pool_test.cc
    stages/sent_proposals_test.cc
    stages/timeout_reason_test.cc
    stages/wal_stage_test.cc
    versions/version_monitor_test.cc
    wait/log_timeline_test.cc
    wait/read_index_test.cc
    wait/request_id_test.cc
    wait/round_trip_test.cc
    wait/wait_list_test.cc
  DEPS kvorum_server kvorum_testing)
kvorum_test(server_test PROGRAM server_tests
  SOURCES
    bootstrap/bootstrap_test.cc
    bootstrap/directory_facts_test.cc
    bootstrap/has_member_test.cc
    bootstrap/start_plan_test.cc
    calls/lease_calls_test.cc
    calls/member_calls_test.cc
    calls/page_counts_test.cc
    compaction/defragment_test.cc
    etcd_differences_test.cc
    etcdserver/etcd_server_metrics_test.cc
    etcdserver/etcd_server_test.cc
    snapshot/checkpoint_inbox_test.cc
    snapshot/database_snapshot_test.cc
    snapshot/member_database_test.cc
    space/disk_full_test.cc
  DEPS kvorum_server kvorum_testing)
kvorum_test(server_jobs_test PROGRAM server_tests
  SOURCES
    compaction/compaction_pace_test.cc
    compaction/schedule_keeper_test.cc
    jobs/cache_sizer_test.cc
    space/wal_purger_test.cc
    versions/downgrade_monitor_test.cc
    versions/snap_db_keeper_test.cc
    versions/snap_db_plan_test.cc
  DEPS kvorum_server kvorum_testing)
target_compile_definitions(server_tests PRIVATE
  KVORUM_SNAPSHOT_FIXTURES="${CMAKE_CURRENT_SOURCE_DIR}/snapshot")
kvorum_test_program(server_fault_tests)
kvorum_test(older_etcd_test PROGRAM server_fault_tests
  SOURCES
    auth/ineffective_grant_test.cc
    membership/etcd_releases_test.cc
    membership/v2_store_test.cc
    versions/older_etcd_test.cc
  DEPS kvorum_server kvorum_testing)
kvorum_test(server_digest_test PROGRAM server_fault_tests
  SOURCES
    corruption/cluster_digest_test.cc
    corruption/digest_checker_test.cc
  DEPS kvorum_server kvorum_testing
  TIMEOUT 600)
kvorum_test(directory_guard_test PROGRAM server_fault_tests
  SOURCES
    bootstrap/member_directories_test.cc
    calls/directory_id_check_test.cc
    etcdserver/directory_guard_test.cc
    etcdserver/etcd_server_fence_test.cc
    takeover/stale_copy_test.cc
  DEPS kvorum_server kvorum_testing)
# This test is a separate program because it replaces operator new.
kvorum_test(memory_peak_test
  SOURCES memory_peak_test.cc
  DEPS kvorum_features kvorum_testing)
kvorum_test(server_threads_test
  SOURCES shared_state_test.cc threads_test.cc
  DEPS kvorum_server kvorum_testing
  LABELS unit threads)
kvorum_test(restored_directory_test PROGRAM server_tests
  SOURCES
    bootstrap/received_snapshot_test.cc
    bootstrap/restored_directory_test.cc
    bootstrap/returned_directory_test.cc
    jobs/abstention_test.cc
    takeover/etcd_directory_test.cc
    takeover/takeover_plan_test.cc
  DEPS kvorum_server kvorum_utl kvorum_testing
  SLOW_CASES
    EtcdDirectoryTest.InterruptedStartIsRedoneOrCompleted
    RestoredDirectoryTest.InterruptedFirstStartIsRedone
    ReturnedDirectoryTest.InterruptedStoreSwapIsCompletedByTheNextStart
    TakeoverPlanTest.AfterAnyCrash*)
# Cluster tests on a manual clock. They simulate long periods and are slow on a busy host.
kvorum_test(server_cluster_test PROGRAM server_tests
  SOURCES
    authentication_test.cc
    bootstrap/force_new_cluster_test.cc
    bootstrap/forced_snapshot_test.cc
    bootstrap/older_backend_test.cc
    bootstrap/serving_quorum_test.cc
    calls/quorum_probe_test.cc
    cluster_election_test.cc
    cluster_leases_test.cc
    cluster_members_test.cc
    cluster_quota_test.cc
    cluster_repeat_test.cc
    cluster_test.cc
    cluster_transfer_test.cc
    corruption/cluster_corruption_test.cc
    datadir/local_request_test.cc
    etcdserver/store_exchange_test.cc
    five_members_test.cc
    health/peer_url_check_test.cc
    log_catch_up_test.cc
    stages/disk_stall_test.cc
    stages/early_apply_test.cc
    stalled_member_test.cc
  DEPS kvorum_server kvorum_testing
  TIMEOUT 600
  SLOW_CASES
    ForceNewClusterCrashTest.PowerCutsLeaveADirectoryThatStarts
    ForcedSnapshotTest.ACrashAtAnyStepLeavesAllOrNothing
    SnapshotTest.PowerCutsDuringTheInstallation
    StoreExchangeTest.PowerLossAtAnyPointNeedsNoExtraSpace)
kvorum_test(apply_stall_test PROGRAM server_tests
  SOURCES stages/apply_stall_test.cc
  DEPS kvorum_server kvorum_raft_testing)
# Runs 100 rounds of load, power cut and recovery.
kvorum_test(server_crash_test PROGRAM server_tests
  SOURCES
    crash_test.cc
  DEPS kvorum_server kvorum_testing
  TIMEOUT 600
  LABELS unit crash)
# Power cuts that leave torn WAL tails; 1,000 and more of them with KVORUM_ALL_STEPS=1.
kvorum_test(server_power_cut_test PROGRAM server_fault_tests SLOW
  SOURCES power_cut_test.cc
  DEPS kvorum_server kvorum_testing
  TIMEOUT 900
  LABELS unit crash)
kvorum_test(server_aging_test PROGRAM server_fault_tests SLOW
  SOURCES aging_test.cc
  DEPS kvorum_features kvorum_testing)
# Fails each disk operation in turn; in eight ways each with KVORUM_ALL_STEPS=1.
kvorum_test(server_io_error_sweep_test PROGRAM server_fault_tests SLOW
  SOURCES io_error_sweep_test.cc
  DEPS kvorum_server kvorum_testing
  TIMEOUT 2400
  LABELS unit crash)
kvorum_test(recovery_evidence_test
  SOURCES datadir/recovery_evidence_test.cc
  DEPS kvorum_server)

foreach(part auth discovery lease peer)
  add_subdirectory(${part})
endforeach()
