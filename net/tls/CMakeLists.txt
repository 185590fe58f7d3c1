# TLS for all ports. Start reading at tls.h. OpenSSL is used mainly here. Within this folder,
# only session/stream.h and its source use Asio.
kvorum_library(kvorum_tls
  SOURCES
    files/file_hints.cc
    files/files.cc
    files/key_kind.cc
    files/pem.cc
    files/pem_blocks.cc
    files/system_cas.cc
    go_errors.cc
    inspect/common_name.cc
    inspect/differences.cc
    inspect/expiry.cc
    inspect/expiry_monitor.cc
    inspect/flag_errors.cc
    inspect/remote_problems.cc
    inspect/shared_ca.cc
    session/ciphers.cc
    session/client_hello.cc
    session/context.cc
    session/groups.cc
    session/key_usage.cc
    session/material.cc
    session/open_sessions.cc
    session/rejection.cc
    session/reload_status.cc
    session/reloader.cc
    session/self_signed.cc
    session/session.cc
    session/session_hooks.cc
    session/socket_bio.cc
    session/stream.cc
    verify/reverse_lookup.cc
    verify/server_verifier.cc
    verify/verify.cc
    x509/certificate.cc
    x509/chain.cc
    x509/name_constraints.cc
    x509/names.cc
    x509/policies.cc
    x509/signature.cc
  DEPS
    kvorum_base absl::synchronization absl::time Boost::headers OpenSSL::SSL OpenSSL::Crypto
    PkgConfig::PC_CARES resolv)  # Since glibc 2.34, the last is part of libc.
# Newer c-ares deprecates functions whose replacements Debian 12's version lacks.
target_compile_definitions(kvorum_tls PRIVATE CARES_NO_DEPRECATED)
