# The WAL and the snapshot files. Start with wal.h and snap/snapshotter.h.
kvorum_library(kvorum_wal
  SOURCES
    decoder.cc
    encoder.cc
    file_pipeline.cc
    find_metadata.cc
    inspect.cc
    log_reader.cc
    purge.cc
    repair.cc
    replay.cc
    retained_entries.cc
    segment.cc
    segment_tail.cc
    snap/snap_db.cc
    snap/snapshotter.cc
    tail_writer.cc
    wal.cc
    wal_create.cc
    wal_open.cc
  DEPS kvorum_base kvorum_proto)
