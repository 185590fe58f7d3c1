kvorum_test(diagnosis_test
  SOURCES diagnosis_test.cc json_report_test.cc responses_test.cc
  DEPS kvorum_diagnosis)
target_compile_definitions(diagnosis_test PRIVATE KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
