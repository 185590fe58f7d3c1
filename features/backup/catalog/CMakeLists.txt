# Lists the contents of a backup, and applies its retention.
kvorum_library(kvorum_backup_catalog
  SOURCES catalog.cc drills.cc retention.cc
  DEPS kvorum_backup_format kvorum_base)
