# Tests the files of deploy/ on this host. `./dev release` tests the release files separately.
set(slow_parts
  lint_scripts_test lint_scripts_test.cc 600
  manifests_test manifests_test.cc 300
  monitoring_test monitoring_test.cc 300)
if(TARGET manual)  # Only builds that can be installed have this target.
  list(APPEND slow_parts install_test install_test.cc 120)
endif()
if(TARGET static)
  list(APPEND slow_parts static_test static_test.cc 600)
endif()
kvorum_test_parts(deploy_test
  DEPS kvorum_build_info kvorum_e2e kvorum_flags kvorum_tidy_links GTest::gmock
  LABELS e2e
  PARTS
    build_info_test build_info_test.cc 120
    dev_test dev_test.cc 600
    environment_file_test environment_file_test.cc 120
  SLOW_PARTS ${slow_parts})
target_compile_definitions(deploy_test PRIVATE
  KVORUM_BINARY_DIR="${PROJECT_BINARY_DIR}"
  KVORUM_PROJECT_VERSION="${PROJECT_VERSION}")
if(TARGET manual)
  add_dependencies(install_test manual)
endif()
if(TARGET static)
  add_dependencies(static_test static kvorum)
endif()

foreach(test lint_cpp_test release_check_test)
  kvorum_test_entry(${test} SLOW COMMAND python3 -B ${PROJECT_SOURCE_DIR}/.ci/${test}.py
    TIMEOUT 300 LABELS e2e)
endforeach()

set(demo_test ${CMAKE_CURRENT_SOURCE_DIR}/demo_test)
kvorum_test_entry(tour_test COMMAND ${demo_test} tour $<TARGET_FILE:kvorum>
  NEEDS kvorum kvorumctl kvorumutl TIMEOUT 400 LABELS e2e)
kvorum_test_entry(demo_test SLOW COMMAND ${demo_test} lifecycle $<TARGET_FILE:kvorum>
  NEEDS kvorum kvorumctl kvorumutl TIMEOUT 400 LABELS e2e)
