kvorum_test(backup_catalog_test
  SOURCES catalog_test.cc retention_test.cc
  DEPS kvorum_backup_catalog)
