kvorum_test(backup_format_test
  SOURCES anchor_test.cc envelope_test.cc keys_test.cc names_test.cc segment_test.cc
  DEPS kvorum_backup_format)
# Applies entries with the server's code.
kvorum_test(backup_requests_test SOURCES requests_test.cc DEPS kvorum_backup_format kvorum_server)
