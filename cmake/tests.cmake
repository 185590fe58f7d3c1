# Defines test programs and their ctest entries. Tests that include the same headers share a
# program, so that they are compiled together (unity.cmake). Each entry still runs in its own
# process.

# ctest starts these long tests first, in this order, so that no test runs alone at the end.
set(KVORUM_FIRST_TESTS
  snapshot_space_test snapshot_crash_test e2e_health_test join_test_slow auto_join_runbook
  lost_directory_test restored_directory_test_slow certs_test full_disk_test
  server_io_error_sweep_test restore_crash_test mvcc_test api_grpc_test server_cluster_test
  server_test tour_test tls_test peer_tls_test)

# kvorum_test_program(<program>) adds a gtest binary for the tests of this folder and its
# subfolders.
function(kvorum_test_program program)
  add_executable(${program})
  kvorum_use_headers(${program})
  # EVAL expands ${program} now. A deferred call would otherwise expand it only when it runs.
  cmake_language(EVAL CODE "cmake_language(DEFER CALL kvorum_finish_test_program ${program})")
endfunction()

function(kvorum_finish_test_program program)
  get_target_property(sources ${program} KVORUM_SOURCES)
  kvorum_sources(${program} ${sources})
  target_link_libraries(${program} PRIVATE GTest::gmock GTest::gtest_main)
endfunction()

# kvorum_test_entry(<name> COMMAND <argument>... [NEEDS <target>...] [SLOW] [TIMEOUT s] [LABELS
# l...]) adds a ctest entry, and a target of the same name with which ./dev test builds it. The
# default label is "unit". Unless the entry is SLOW, it also gets the label "quick", which plain
# ./dev test selects. CI runs the label "asan" under AddressSanitizer, and "threads" under TSan.
function(kvorum_test_entry name)
  cmake_parse_arguments(ARG "SLOW" "TIMEOUT" "COMMAND;NEEDS;LABELS" ${ARGN})
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  if(NOT TARGET ${name})
    add_custom_target(${name})
    if(ARG_NEEDS)
      add_dependencies(${name} ${ARG_NEEDS})
    endif()
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if(KVORUM_SANITIZE)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 3")  # The crash sweeps take minutes each.
  endif()
  if(NOT ARG_LABELS)
    set(ARG_LABELS unit)
  endif()
  if(NOT ARG_SLOW)
    list(APPEND ARG_LABELS quick)
  endif()
  # GoogleTest succeeds if its filter matches no test.
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}"
    FAIL_REGULAR_EXPRESSION "Running 0 tests from")
  list(FIND KVORUM_FIRST_TESTS ${name} rank)
  if(rank GREATER_EQUAL 0)
    # The cost of any other test is the number of seconds that its last run lasted.
    math(EXPR cost "1000 - ${rank}")
    set_tests_properties(${name} PROPERTIES COST ${cost})
  endif()
endfunction()

# kvorum_test(<name> [PROGRAM <program>] SOURCES <file>... DEPS <library>... [SLOW | SLOW_CASES
# <pattern>...] [TIMEOUT s] [LABELS l...]) adds a ctest entry for the suites in these files. Without
# PROGRAM, the test gets its own program named <name>. The cases that match SLOW_CASES form a second
# entry, <name>_slow. The repository root is on the include path, so tests include the fakes as
# "tests/testing/...".
function(kvorum_test name)
  cmake_parse_arguments(ARG "SLOW" "PROGRAM;TIMEOUT" "SOURCES;DEPS;LABELS;SLOW_CASES" ${ARGN})
  if(ARG_PROGRAM)
    kvorum_filter_of(filter ${ARG_SOURCES})
  else()
    set(ARG_PROGRAM ${name})
    set(filter *)
    kvorum_test_program(${name})
  endif()
  get_target_property(folder ${ARG_PROGRAM} SOURCE_DIR)
  foreach(source ${ARG_SOURCES})
    file(RELATIVE_PATH source ${folder} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    set_property(TARGET ${ARG_PROGRAM} APPEND PROPERTY KVORUM_SOURCES ${source})
  endforeach()
  target_link_libraries(${ARG_PROGRAM} PRIVATE ${ARG_DEPS})

  set(options NEEDS ${ARG_PROGRAM})
  if(ARG_TIMEOUT)
    list(APPEND options TIMEOUT ${ARG_TIMEOUT})
  endif()
  if(ARG_SLOW_CASES)
    list(JOIN ARG_SLOW_CASES ":" slow_cases)
    string(APPEND filter "-${slow_cases}")
    set(labels ${ARG_LABELS})
    list(REMOVE_ITEM labels asan)
    kvorum_test_entry(${name}_slow COMMAND ${ARG_PROGRAM} --gtest_filter=${slow_cases}
      ${options} LABELS ${labels} SLOW)
  endif()
  if(ARG_SLOW)
    list(APPEND options SLOW)
  endif()
  kvorum_test_entry(${name} COMMAND ${ARG_PROGRAM} --gtest_filter=${filter}
    ${options} LABELS ${ARG_LABELS})
endfunction()

# kvorum_test_parts(<program> DEPS <library>... LABELS l... [PARTS <name> <file> <seconds>...]
# [SLOW_PARTS ...]) adds a program with one ctest entry per file, each with its own timeout.
function(kvorum_test_parts program)
  cmake_parse_arguments(ARG "" "" "DEPS;LABELS;PARTS;SLOW_PARTS" ${ARGN})
  kvorum_test_program(${program})
  target_link_libraries(${program} PRIVATE ${ARG_DEPS})
  foreach(pace "" SLOW)
    while(ARG_PARTS)
      list(POP_FRONT ARG_PARTS name file timeout)
      kvorum_test(${name} ${pace} PROGRAM ${program} SOURCES ${file} TIMEOUT ${timeout}
        LABELS ${ARG_LABELS})
    endwhile()
    set(ARG_PARTS ${ARG_SLOW_PARTS})
  endforeach()
endfunction()

# kvorum_filter_of(<variable> <file>...) computes the gtest filter for the plain, typed and
# parameterized suites that the files define. Changing one of the files reruns CMake.
function(kvorum_filter_of variable)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
  set(macro "^((TYPED_)?TEST(_F|_P)?|RC_GTEST_[A-Z_]*PROP)\\(")
  set(suites "")
  foreach(file ${ARGN})
    file(STRINGS ${file} lines REGEX "${macro}")
    # Drops the fragments of lines that a semicolon split.
    list(FILTER lines INCLUDE REGEX "${macro}")
    list(APPEND suites ${lines})
  endforeach()
  list(TRANSFORM suites REPLACE "${macro}([A-Za-z0-9]+).*" "\\4.*:*/\\4.*:\\4/?.*:*/\\4/?.*")
  list(REMOVE_DUPLICATES suites)
  list(JOIN suites ":" filter)
  if(NOT filter)
    message(FATAL_ERROR "No test in ${ARGN}")
  endif()
  set(${variable} ${filter} PARENT_SCOPE)
endfunction()
