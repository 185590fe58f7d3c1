set(precompiled_headers gtest_headers)

# tests/deploy applies the link rules to the installed documentation.
kvorum_library(kvorum_tidy_links SOURCES code_view.cc links.cc)

kvorum_test(tidy_test
  SOURCES
    command_blocks.cc
    command_blocks_test.cc
    comment_rules.cc
    coroutine_rules.cc
    links_test.cc
    metric_reference_test.cc
    rules_test.cc
    rules.cc
    tree_test.cc
  DEPS kvorum_tidy_links)
target_compile_definitions(tidy_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
