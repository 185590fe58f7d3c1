# The jobs of a running member. They use its stages and EtcdServer owns them, so they are part of
# kvorum_server. Start reading at service.h.
kvorum_sources(kvorum_server
  apply_history.cc
  base_uploader.cc
  committed_log.cc
  doubt_recorder.cc
  drill_monitor.cc
  history_matcher.cc
  housekeeper.cc
  key_guard.cc
  member_file.cc
  progress.cc
  segment_uploader.cc
  service.cc
  timekeeper.cc
  timeline_finder.cc
  witnessed_time.cc)
target_link_libraries(kvorum_server PUBLIC kvorum_backup_catalog kvorum_backup_format)
