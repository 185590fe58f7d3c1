kvorum_test(backup_store_test
  SOURCES
    credentials_test.cc
    file_store_test.cc
    s3_store_test.cc
    signature_test.cc
    store_url_test.cc
    xml_test.cc
  DEPS kvorum_backup_store kvorum_testing)
kvorum_test(backup_minio_test
  SOURCES minio_test.cc
  DEPS kvorum_backup_store kvorum_e2e
  LABELS e2e)
