# Tests mirror the source tree: tests/<folder>/<file>_test.cc for <folder>/<file>.cc. tests/testing
# holds the doubles and fixtures that several of them share.

# Most tests take longer to compile than to run. The libraries under test are still optimized.
if(NOT KVORUM_FUZZ)
  add_compile_options(-O0)
endif()

# Each folder selects one set of precompiled headers with ${precompiled_headers}. A set requires the
# options that it was compiled with, so all tests get the definition that GoogleTest adds.
add_compile_definitions(GTEST_HAS_PTHREAD=1)
set(common_headers <gmock/gmock.h> <gtest/gtest.h> <filesystem> <fstream>
  ${KVORUM_STANDARD_HEADERS})
kvorum_headers(gtest_headers
  DEPS GTest::gmock absl::statusor absl::synchronization
  HEADERS ${common_headers})
kvorum_headers(gtest_proto_headers
  DEPS GTest::gmock protobuf::libprotobuf absl::statusor
  HEADERS ${common_headers} ${KVORUM_PROTO_HEADERS})
kvorum_headers(grpc_headers
  DEPS GTest::gmock gRPC::grpc++ absl::statusor
  HEADERS ${common_headers} ${KVORUM_PROTO_HEADERS} <grpcpp/grpcpp.h> <proto/rpc.grpc.pb.h>)

# The programs that several folders add tests to.
set(precompiled_headers grpc_headers)
kvorum_test_program(api_tests)
set(precompiled_headers gtest_proto_headers)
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
    features/usage/measure_usage_test.cc
    cmd/kvorumutl/commands/usage_command_test.cc
    cmd/kvorumutl/database/file_usage_test.cc
  DEPS kvorum_features kvorum_utl kvorum_testing)
