# Tests the files of deploy/ on this host. `./dev release` tests the release files separately.
set(parts
  build_info_test build_info_test.cc 120
  dev_test dev_test.cc 120
  environment_file_test environment_file_test.cc 120
  lint_scripts_test lint_scripts_test.cc 600
  manifests_test manifests_test.cc 300
  monitoring_test monitoring_test.cc 300)
if(TARGET manual)  # Only builds that can be installed have this target.
  list(APPEND parts install_test install_test.cc 120 static_test static_test.cc 600)
endif()
kvorum_test_parts(deploy_test
  DEPS kvorum_build_info kvorum_e2e kvorum_flags kvorum_server_member kvorum_tidy_links GTest::gmock
  LABELS e2e
  PARTS ${parts})
target_compile_definitions(deploy_test PRIVATE
  KVORUM_BINARY_DIR="${PROJECT_BINARY_DIR}"
  KVORUM_PROJECT_VERSION="${PROJECT_VERSION}")
if(TARGET manual)
  add_dependencies(deploy_test manual static)
endif()

find_program(KVORUM_PYTHON python3)
if(KVORUM_PYTHON)
  foreach(test lint_cpp_test release_check_test)
    add_test(NAME ${test} COMMAND ${KVORUM_PYTHON} -B ${PROJECT_SOURCE_DIR}/.ci/${test}.py)
    set_tests_properties(${test} PROPERTIES TIMEOUT 300 LABELS e2e)
  endforeach()
endif()
