# The object stores of a backup: a directory or an S3 bucket. Start reading at object_store.h.
pkg_check_modules(PC_EXPAT REQUIRED IMPORTED_TARGET expat)
set(precompiled_headers standard_headers)
kvorum_library(kvorum_backup_store
  SOURCES
    aws_profile.cc
    blocking_client.cc
    cancellation.cc
    child_process.cc
    credential_cache.cc
    credential_chain.cc
    credential_process.cc
    credential_source.cc
    credentials.cc
    file_store.cc
    gated_store.cc
    object_directory.cc
    object_name.cc
    open_store.cc
    role_credentials.cc
    s3_client.cc
    s3_error.cc
    s3_store.cc
    s3_timeouts.cc
    s3_transfer.cc
    service_url.cc
    signature.cc
    store_url.cc
    timed_calls.cc
    xml.cc
  DEPS
    kvorum_http kvorum_protojson kvorum_tls kvorum_base absl::strings
    absl::str_format absl::synchronization absl::time OpenSSL::Crypto PkgConfig::PC_EXPAT)
