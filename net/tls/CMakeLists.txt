# TLS for all ports. Start reading at tls.h. OpenSSL is used mainly here. Within this folder,
# only stream.h and stream.cc use Asio.
kvorum_library(kvorum_tls
  SOURCES
    certificate.cc
    chain.cc
    ciphers.cc
    client_hello.cc
    common_name.cc
    context.cc
    differences.cc
    expiry.cc
    expiry_monitor.cc
    file_hints.cc
    files.cc
    flag_errors.cc
    go_chain.cc
    go_errors.cc
    key_usage.cc
    material.cc
    name_constraints.cc
    names.cc
    openssl_chain.cc
    pem.cc
    pem_blocks.cc
    policies.cc
    rejection.cc
    reload_status.cc
    reloader.cc
    reverse_lookup.cc
    self_signed.cc
    server_verifier.cc
    session.cc
    session_hooks.cc
    shared_ca.cc
    signature.cc
    socket_bio.cc
    stream.cc
    system_cas.cc
    verify.cc
  DEPS
    kvorum_base absl::synchronization absl::time Boost::headers OpenSSL::SSL OpenSSL::Crypto
    PkgConfig::PC_CARES)
# Newer c-ares deprecates functions whose replacements Debian 12's version lacks.
target_compile_definitions(kvorum_tls PRIVATE CARES_NO_DEPRECATED)
