set(precompiled_headers gtest_headers)

kvorum_library(kvorum_testing
  SOURCES
    certificates.cc
    fault_env.cc
    name_server.cc
    sparse_image.cc
    unsynced.cc
  DEPS kvorum_base)
kvorum_allow_own_types(kvorum_testing)

kvorum_test(testing_test
  SOURCES
    fault_env_test.cc
    sparse_image_test.cc
  DEPS kvorum_testing)
