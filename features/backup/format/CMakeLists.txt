# The names, encryption and contents of a backup's objects (format.md).
pkg_check_modules(PC_ZSTD REQUIRED IMPORTED_TARGET libzstd)
set(precompiled_headers standard_headers)
kvorum_library(kvorum_backup_format
  SOURCES anchor.cc cipher.cc drill_name.cc envelope.cc keys.cc names.cc requests.cc segment.cc
  DEPS kvorum_base kvorum_proto absl::str_format absl::strings absl::time OpenSSL::Crypto)
target_link_libraries(kvorum_backup_format PRIVATE PkgConfig::PC_ZSTD)
