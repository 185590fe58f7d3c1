set(precompiled_headers gtest_headers)

kvorum_test(backup_store_test
  SOURCES
    aws_profile_test.cc
    child_process_test.cc
    credential_cache_test.cc
    credential_chain_test.cc
    credential_process_test.cc
    credential_source_test.cc
    file_store_test.cc
    gated_store_test.cc
    role_credentials_test.cc
    s3_store_test.cc
    s3_timeouts_test.cc
    signature_test.cc
    store_url_test.cc
    timed_calls_test.cc
    xml_test.cc
  DEPS kvorum_backup_store kvorum_testing)
kvorum_test(backup_minio_test SLOW
  SOURCES minio_test.cc
  DEPS kvorum_backup_store kvorum_e2e
  LABELS e2e)
kvorum_test(backup_seaweedfs_test SLOW
  SOURCES seaweedfs_test.cc
  DEPS kvorum_backup_catalog kvorum_backup_store kvorum_e2e
  LABELS e2e)
