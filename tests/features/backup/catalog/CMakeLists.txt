kvorum_test(backup_catalog_test PROGRAM backup_tests
  SOURCES catalog_test.cc retention_test.cc
  DEPS kvorum_backup_catalog)
