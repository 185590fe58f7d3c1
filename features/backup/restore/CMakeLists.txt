# Restores and verifies a backup. Start reading at restore.h.
kvorum_library(kvorum_backup_restore COLD
  SOURCES
    hash_checker.cc
    latest_timeline.cc
    merged_log.cc
    missing_entries.cc
    replay.cc
    replica.cc
    restore.cc
    segment_reader.cc
    snapshot_output.cc
    time_doubts.cc
    verify.cc
  DEPS
    kvorum_backup_catalog kvorum_backup_format kvorum_server kvorum_mvcc kvorum_proto kvorum_base
    absl::time)
