# TLS for all ports. Start reading at tls.h. OpenSSL is used only here and in auth/. Within this
# folder, only stream.h and stream.cc use Asio.
kvorum_library(kvorum_server_tls
  SOURCES
    chain.cc
    ciphers.cc
    client_hello.cc
    common_name.cc
    context.cc
    expiry.cc
    expiry_monitor.cc
    file_hints.cc
    files.cc
    flag_errors.cc
    go_errors.cc
    material.cc
    names.cc
    pem.cc
    pem_blocks.cc
    rejection.cc
    reload_status.cc
    reloader.cc
    self_signed.cc
    session.cc
    session_hooks.cc
    shared_ca.cc
    socket_bio.cc
    stream.cc
    verify.cc
  DEPS
    kvorum_base absl::synchronization absl::time Boost::headers OpenSSL::SSL OpenSSL::Crypto)
