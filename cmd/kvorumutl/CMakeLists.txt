# The offline tool, kvorumutl. It may use the same libraries as the server's main.cc. Start with
# utl.h.
kvorum_library(kvorum_utl COLD
  SOURCES
    commands/backup_command.cc
    commands/backup_drill.cc
    commands/backup_list.cc
    commands/backup_session.cc
    commands/check_command.cc
    commands/commands.cc
    commands/defrag.cc
    commands/export.cc
    commands/hashkv.cc
    commands/interrupt_watcher.cc
    commands/low_priority.cc
    commands/migrate.cc
    commands/recover_command.cc
    commands/restore.cc
    commands/restore_command.cc
    commands/status.cc
    commands/usage_command.cc
    database/backup_archive.cc
    database/bad_sector_env.cc
    database/database_file.cc
    database/directory_check.cc
    database/directory_lock.cc
    database/export_source.cc
    database/file_lock.cc
    database/file_owner.cc
    database/file_usage.cc
    database/history_hash.cc
    database/key_history.cc
    database/log_version.cc
    database/member_database.cc
    database/output_dirs.cc
    database/rebased_log.cc
    database/restored_cluster.cc
    database/rewrite.cc
    database/salvage.cc
    database/salvage_backend.cc
    database/salvage_wal.cc
    database/store_defrag.cc
    utl.cc
  DEPS
    kvorum_base kvorum_cli kvorum_proto kvorum_wal kvorum_mvcc kvorum_server
    kvorum_backup_restore kvorum_backup_store kvorum_build_info kvorum_cli_space_report
    absl::btree absl::flat_hash_map absl::flat_hash_set absl::str_format
    nlohmann_json::nlohmann_json ZLIB::ZLIB)

add_executable(kvorumutl main.cc)
target_link_libraries(kvorumutl PRIVATE kvorum_utl)
set_target_properties(kvorumutl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
