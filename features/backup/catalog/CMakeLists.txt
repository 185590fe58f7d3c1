# Lists the contents of a backup, and applies its retention.
set(precompiled_headers standard_headers)
kvorum_library(kvorum_backup_catalog COLD
  SOURCES bootstrap_record.cc catalog.cc drills.cc restore_points.cc retention.cc
  DEPS kvorum_backup_format kvorum_base)
