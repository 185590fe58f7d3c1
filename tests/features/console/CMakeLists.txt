# The console's C++ code. The subfolders test the application, through `./dev console test`.
kvorum_test(console_test PROGRAM features_tests
  SOURCES diagnose_request_test.cc site_test.cc
  DEPS kvorum_console)
