kvorum_test(diagnosis_test PROGRAM features_tests
  SOURCES diagnosis_test.cc json_report_test.cc responses_test.cc
  DEPS kvorum_diagnosis)
target_compile_definitions(features_tests PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
