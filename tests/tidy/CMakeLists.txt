kvorum_test(tidy_test
  SOURCES
    code_view.cc
    command_blocks.cc
    command_blocks_test.cc
    comment_rules.cc
    coroutine_rules.cc
    links.cc
    links_test.cc
    rules_test.cc
    rules.cc
    tree_test.cc)
target_compile_definitions(tidy_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
