kvorum_test_program(features_tests)
kvorum_test(auto_maintenance_test PROGRAM features_tests
  SOURCES
    maintenance/auto_maintenance_test.cc
    maintenance/maintenance_policy_test.cc
  DEPS kvorum_features kvorum_testing)
kvorum_test(join_test PROGRAM features_tests
  SOURCES
    join/newcomer/joiner_test.cc
    join/newcomer/newcomer_test.cc
    join/newcomer/recovery_test.cc
    join/protocol/messages_test.cc
    join/service/admission_test.cc
    join/service/drain_test.cc
    join/service/replacement_status_test.cc
    join/service/replacement_test.cc
    join/service/settings_test.cc
    join/service/stop_test.cc
  DEPS kvorum_features kvorum_testing
  SLOW_CASES
    JoinerTest.*AfterACrashAtAnyPoint
    TotalLossTest.*AfterAnyCrash
    BackupJoinerTest.*SurvivesACrashAtEveryStep)
kvorum_test(leadership_test PROGRAM features_tests
  SOURCES
    leadership/starvation_policy_test.cc
    leadership/successor_test.cc
    leadership/transfer_policy_test.cc
  DEPS kvorum_features kvorum_testing)
kvorum_test(activity_test SOURCES activity/sample_test.cc DEPS kvorum_features LABELS unit threads)
# tests/compat/kvorumctl runs both services in real clusters.
kvorum_test(relay_test PROGRAM features_tests
  SOURCES relay/relay_test.cc traffic/history_test.cc
  DEPS kvorum_features)
kvorum_test(feature_services_test PROGRAM api_tests
  SOURCES
    console/console_endpoint_test.cc
    health/diagnostics_service_test.cc
    lease_keys/lease_keys_service_test.cc
  DEPS kvorum_api_testing kvorum_features
  LABELS unit asan)
kvorum_test(quorum_recovery_test PROGRAM features_tests
  SOURCES recovery/comparison_test.cc
  DEPS kvorum_features
  LABELS unit asan)
kvorum_test(backup_bootstrap_test
  SOURCES
    recovery/backup_bootstrap_test.cc
    recovery/recovery_inbox_test.cc
    recovery/survivor_backup_test.cc
  DEPS kvorum_features kvorum_testing)
kvorum_test(join_port_test PROGRAM network_tests
  SOURCES join/protocol/join_port_test.cc
  DEPS kvorum_features
  LABELS unit asan)

foreach(part audit backup console health)
  add_subdirectory(${part})
endforeach()
