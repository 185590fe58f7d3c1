# The offline tool, kvorumutl. It may use the same libraries as the server's main.cc. Start with
# utl.h.
kvorum_library(kvorum_utl
  SOURCES
    backup_archive.cc
    check_command.cc
    command.cc
    command_line.cc
    commands.cc
    complete.cc
    completion_scripts.cc
    console_log.cc
    database_file.cc
    defrag.cc
    directory_check.cc
    directory_lock.cc
    export.cc
    export_source.cc
    file_lock.cc
    file_owner.cc
    hashkv.cc
    history_hash.cc
    log_version.cc
    member_database.cc
    migrate.cc
    output.cc
    output_dirs.cc
    progress.cc
    restore.cc
    restore_command.cc
    restored_cluster.cc
    rewrite.cc
    snapshot_sum.cc
    status.cc
    store_defrag.cc
    usage.cc
    utl.cc
  DEPS
    kvorum_base kvorum_proto kvorum_wal kvorum_mvcc kvorum_server kvorum_server_flags
    absl::flat_hash_map absl::flat_hash_set absl::str_format nlohmann_json::nlohmann_json
    ZLIB::ZLIB)

add_executable(kvorumutl main.cc)
target_link_libraries(kvorumutl PRIVATE kvorum_utl)
set_target_properties(kvorumutl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
