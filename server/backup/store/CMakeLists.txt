# The object stores of a backup: a directory or an S3 bucket. Start reading at object_store.h.
kvorum_library(kvorum_backup_store
  SOURCES
    detached_threads.cc
    file_store.cc
    object_directory.cc
    object_name.cc
    open_store.cc
    store_url.cc
  DEPS kvorum_server_http kvorum_base absl::strings absl::synchronization)
