# Authentication with passwords and tokens. Start reading at token_provider.h. Users and roles are
# part of kvorum_server, because they are kept in the store.
set(precompiled_headers standard_headers)
kvorum_library(kvorum_server_tokens
  SOURCES
    forwarded_credential.cc
    jwt_format.cc
    jwt_key.cc
    jwt_tokens.cc
    login_limiter.cc
    password.cc
    simple_tokens.cc
    token_provider.cc
  DEPS
    kvorum_tls kvorum_base absl::strings absl::synchronization
    nlohmann_json::nlohmann_json OpenSSL::Crypto crypt)
