kvorum_test(backup_format_test PROGRAM backup_tests
  SOURCES anchor_test.cc envelope_test.cc keys_test.cc names_test.cc segment_test.cc
  DEPS kvorum_backup_format)
# Applies entries with the server's code.
kvorum_test(backup_requests_test PROGRAM backup_tests
  SOURCES requests_test.cc
  DEPS kvorum_backup_format kvorum_server)
