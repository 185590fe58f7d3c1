# Reads snapshot files. It is separate so that kvorumctl can link it without RocksDB.
kvorum_library(kvorum_mvcc_format
  SOURCES
    boltfile/meta.cc
    boltfile/node.cc
    boltfile/reader.cc
    boltfile/snapshot_sum.cc
    boltfile/tree_cursor.cc
    revision.cc
  DEPS kvorum_base absl::strings)

# Validates and answers usage requests. kvorumctl links it too.
kvorum_library(kvorum_mvcc_usage_report
  SOURCES usage/usage_report.cc
  DEPS kvorum_base kvorum_proto absl::strings)

kvorum_library(kvorum_mvcc
  SOURCES
    backend/counters.cc
    backend/directory/checkpoint_dir.cc
    backend/directory/sst_salvage.cc
    backend/directory/store_dir.cc
    backend/directory/store_rollback.cc
    backend/directory/store_version.cc
    backend/directory/verify_sst.cc
    backend/directory/version_view.cc
    backend/engine/flush_gate.cc
    backend/engine/flush_notifier.cc
    backend/engine/no_space_recovery.cc
    backend/engine/rocksdb_backend.cc
    backend/engine/rocksdb_batch.cc
    backend/engine/rocksdb_checkpoint.cc
    backend/files/closable_env.cc
    backend/files/env_file_system.cc
    backend/files/manifest_format.cc
    backend/files/manifest_guard.cc
    backend/files/reserving_file_system.cc
    backend/files/torn_manifest.cc
    backend/history/file_purger.cc
    backend/history/history_files.cc
    backend/history/history_scan.cc
    backend/history/purge_filter.cc
    backend/history/row_samples.cc
    backend/history/two_pass_tx.cc
    backend/read_tx.cc
    backend/rocksdb_options.cc
    backend/row_summaries.cc
    backend/schema.cc
    backend/small_files.cc
    backend/status_convert.cc
    boltfile/checker.cc
    boltfile/export.cc
    boltfile/file_checksum.cc
    boltfile/import.cc
    boltfile/page_output.cc
    boltfile/tree_writer.cc
    boltfile/update.cc
    boltfile/writer.cc
    index/key_index.cc
    index/tree_index.cc
    index/value_cache.cc
    key_value_view.cc
    revision_set.cc
    store/compaction.cc
    store/hash.cc
    store/incremental_hash.cc
    store/key_digest.cc
    store/logical_rows.cc
    store/pending_rows.cc
    store/placeholder_store.cc
    store/read_epochs.cc
    store/row_reader.cc
    store/store.cc
    store/store_digest.cc
    store/store_events.cc
    store/store_fetch.cc
    store/store_hash.cc
    store/store_load.cc
    store/store_read.cc
    store/store_txn.cc
    store/usage_scan.cc
    usage/prefix_counters.cc
    watch/watch_delivery.cc
    watch/watch_event.cc
    watch/watch_inbox.cc
    watch/watch_memory.cc
    watch/watch_requests.cc
    watch/watch_source.cc
    watch/watch_stage.cc
    watch/watch_stream.cc
    watch/watcher_group.cc
  DEPS
    kvorum_base kvorum_mvcc_format kvorum_mvcc_usage_report kvorum_proto
    absl::btree absl::flat_hash_map absl::inlined_vector absl::synchronization
    RocksDB::rocksdb)
