kvorum_test(lessor_test PROGRAM server_tests
  SOURCES lessor_test.cc
  DEPS kvorum_server_lease)
