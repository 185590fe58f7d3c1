# Tests mirror the source tree: tests/<folder>/<file>_test.cc for <folder>/<file>.cc. tests/testing
# holds the doubles and fixtures that several of them share.

# Most tests take longer to compile than to run. The libraries under test are still optimized.
if(NOT KVORUM_FUZZ)
  add_compile_options(-O0)
endif()

# Each folder selects one set of precompiled headers with ${test_headers}. A set requires the
# options that it was compiled with, so all tests get the options that GoogleTest adds.
add_compile_options(-pthread)
add_compile_definitions(GTEST_HAS_PTHREAD=1)
set(common_headers
  <gmock/gmock.h> <gtest/gtest.h> <absl/status/statusor.h> <absl/synchronization/mutex.h>
  <algorithm> <atomic> <chrono> <deque> <filesystem> <fstream> <functional> <map> <memory>
  <optional> <set> <span> <sstream> <string> <thread> <unordered_map> <variant> <vector>)
kvorum_headers(gtest_headers
  DEPS GTest::gmock absl::statusor absl::synchronization
  HEADERS ${common_headers})
kvorum_headers(grpc_headers
  DEPS GTest::gmock kvorum_proto_grpc absl::statusor
  HEADERS ${common_headers} <grpcpp/grpcpp.h> <proto/rpc.grpc.pb.h>)

# The programs that several folders add tests to.
set(test_headers grpc_headers)
kvorum_test_program(api_tests)
set(test_headers gtest_headers)
kvorum_test_program(server_tests)
kvorum_test_program(network_tests)  # The tests that use Asio.

file(GLOB test_folders RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(file ${test_folders})
  get_filename_component(folder ${file} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

# The space accounting of the store, the server and kvorumutl, which must agree with each other.
kvorum_test(usage_test
  SOURCES
    mvcc/store/usage_scan_test.cc
    mvcc/usage/prefix_counters_test.cc
    mvcc/usage/usage_report_test.cc
    features/prefix_quota/prefix_quotas_test.cc
    cmd/kvorumutl/commands/usage_command_test.cc
    cmd/kvorumutl/database/file_usage_test.cc
  DEPS kvorum_features kvorum_utl kvorum_testing)
