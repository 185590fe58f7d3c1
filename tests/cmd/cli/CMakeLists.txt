set(precompiled_headers gtest_headers)

kvorum_test(cli_test
  SOURCES
    command_line_test.cc
    complete_test.cc
    console_log_test.cc
    output_test.cc
    progress_test.cc
    terminal_text_test.cc
  DEPS kvorum_cli kvorum_testing kvorum_utl)
