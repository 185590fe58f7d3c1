# The audit log. It observes the apply stage and EtcdServer owns it, so it is part of kvorum_server.
# Start reading at audit_log.h.
kvorum_sources(kvorum_server
  audit_log.cc change_filter.cc key_filter.cc log_file.cc log_stream.cc lost_records.cc
  pending_proposals.cc record.cc reverse_reader.cc search.cc startup_gap.cc subject.cc writer.cc)
target_link_libraries(kvorum_server PUBLIC absl::time)
