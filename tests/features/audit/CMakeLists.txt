kvorum_test(audit_test PROGRAM features_tests
  SOURCES
    audit_check_test.cc
    audit_log_test.cc
    log_stream_test.cc
    lost_records_test.cc
    pending_proposals_test.cc
    record_test.cc
    search_test.cc
    writer_test.cc
  DEPS kvorum_features kvorum_testing)
