kvorum_test_program(backup_tests)
foreach(part format catalog restore upload)
  add_subdirectory(${part})
endforeach()

set(precompiled_headers gtest_headers)
kvorum_test(backup_store_test
  SOURCES
    s3/aws_profile_test.cc
    s3/child_process_test.cc
    s3/credential_cache_test.cc
    s3/credential_chain_test.cc
    s3/credential_process_test.cc
    s3/credential_source_test.cc
    s3/role_credentials_test.cc
    s3/s3_store_test.cc
    s3/s3_timeouts_test.cc
    s3/signature_test.cc
    s3/xml_test.cc
    store/file_store_test.cc
    store/gated_store_test.cc
    store/store_url_test.cc
    store/timed_calls_test.cc
  DEPS kvorum_backup_store kvorum_testing)
kvorum_test(backup_minio_test SLOW
  SOURCES s3/minio_test.cc
  DEPS kvorum_backup_store kvorum_e2e
  LABELS e2e)
kvorum_test(backup_seaweedfs_test SLOW
  SOURCES s3/seaweedfs_test.cc
  DEPS kvorum_backup_catalog kvorum_backup_store kvorum_e2e
  LABELS e2e)
