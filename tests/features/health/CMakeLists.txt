kvorum_test(diagnosis_test PROGRAM features_tests
  SOURCES diagnosis_test.cc doubts_test.cc json_report_test.cc responses_test.cc
  DEPS kvorum_diagnosis kvorum_features)
kvorum_test(fault_catalog_test PROGRAM features_tests
  SOURCES catalog_test.cc
  DEPS kvorum_diagnosis kvorum_server_member)
target_compile_definitions(features_tests PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
