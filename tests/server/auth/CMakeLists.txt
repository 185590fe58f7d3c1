kvorum_test(tokens_test PROGRAM server_tests
  SOURCES
    jwt_key_test.cc
    jwt_tokens_test.cc
    login_limiter_test.cc
    password_test.cc
    simple_tokens_test.cc
    token_provider_test.cc
  DEPS kvorum_server_tokens kvorum_testing)
