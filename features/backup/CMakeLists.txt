# The continuous backup. Start reading at target.h.
# The jobs of a running member, in upload/, are part of kvorum_features.
foreach(part format catalog restore)
  add_subdirectory(${part})
endforeach()

# The object stores of a backup: a directory or an S3 bucket. Start reading at store/object_store.h.
pkg_check_modules(PC_EXPAT REQUIRED IMPORTED_TARGET expat)
set(precompiled_headers standard_headers)
kvorum_library(kvorum_backup_store
  SOURCES
    open_store.cc
    s3/aws_profile.cc
    s3/blocking_client.cc
    s3/cancellation.cc
    s3/child_process.cc
    s3/credential_cache.cc
    s3/credential_chain.cc
    s3/credential_process.cc
    s3/credential_source.cc
    s3/credentials.cc
    s3/role_credentials.cc
    s3/s3_client.cc
    s3/s3_error.cc
    s3/s3_store.cc
    s3/s3_timeouts.cc
    s3/s3_transfer.cc
    s3/signature.cc
    s3/xml.cc
    store/file_store.cc
    store/gated_store.cc
    store/object_directory.cc
    store/object_name.cc
    store/service_url.cc
    store/store_url.cc
    store/timed_calls.cc
  DEPS
    kvorum_http kvorum_protojson kvorum_tls kvorum_base absl::strings
    absl::str_format absl::synchronization absl::time OpenSSL::Crypto PkgConfig::PC_EXPAT)
