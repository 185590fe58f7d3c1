# Test programs, and their entries for ctest. Tests that include the same headers share a program,
# so that they are compiled together (unity.cmake). Each still runs as a process of its own.

# kvorum_test_program(<program>): a gtest binary for tests of this folder and of those below it.
function(kvorum_test_program program)
  add_executable(${program})
  kvorum_use_headers(${program})
  # The arguments of a deferred call are evaluated when it is made.
  cmake_language(EVAL CODE "cmake_language(DEFER CALL kvorum_finish_test_program ${program})")
endfunction()

function(kvorum_finish_test_program program)
  get_target_property(sources ${program} KVORUM_SOURCES)
  kvorum_sources(${program} ${sources})
  target_link_libraries(${program} PRIVATE GTest::gmock GTest::gtest_main)
endfunction()

# kvorum_test(<name> [PROGRAM <program>] SOURCES <file>... DEPS <library>... [TIMEOUT s]
# [LABELS l...]): a ctest entry for the suites of these files, and a target that builds it. Without
# PROGRAM it has one of its own name. Tests see the root, so "tests/testing/..." are the fakes.
function(kvorum_test name)
  cmake_parse_arguments(ARG "" "PROGRAM;TIMEOUT" "SOURCES;DEPS;LABELS" ${ARGN})
  if(ARG_PROGRAM)
    kvorum_filter_of(filter ${ARG_SOURCES})
    add_test(NAME ${name} COMMAND ${ARG_PROGRAM} --gtest_filter=${filter})
    add_custom_target(${name})
    add_dependencies(${name} ${ARG_PROGRAM})
  else()
    set(ARG_PROGRAM ${name})
    kvorum_test_program(${name})
    add_test(NAME ${name} COMMAND ${name})
  endif()
  get_target_property(folder ${ARG_PROGRAM} SOURCE_DIR)
  foreach(source ${ARG_SOURCES})
    file(RELATIVE_PATH source ${folder} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    set_property(TARGET ${ARG_PROGRAM} APPEND PROPERTY KVORUM_SOURCES ${source})
  endforeach()
  target_link_libraries(${ARG_PROGRAM} PRIVATE ${ARG_DEPS})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  if(NOT ARG_LABELS)
    set(ARG_LABELS unit)
  endif()
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}")
  kvorum_label(${name} ${ARG_LABELS})
endfunction()

# kvorum_test_parts(<program> DEPS <library>... LABELS l... PARTS <name> <file> <seconds>...): a
# program whose files are a test each, with its time limit.
function(kvorum_test_parts program)
  cmake_parse_arguments(ARG "" "" "DEPS;LABELS;PARTS" ${ARGN})
  kvorum_test_program(${program})
  target_link_libraries(${program} PRIVATE ${ARG_DEPS})
  while(ARG_PARTS)
    list(POP_FRONT ARG_PARTS name file timeout)
    kvorum_test(${name} PROGRAM ${program} SOURCES ${file} TIMEOUT ${timeout} LABELS ${ARG_LABELS})
  endwhile()
endfunction()

# kvorum_filter_of(<variable> <file>...): gtest's filter for the suites that the files define, plain,
# typed or with parameters. A changed file configures anew.
function(kvorum_filter_of variable)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
  set(macro "^((TYPED_)?TEST(_F|_P)?|RC_GTEST_[A-Z_]*PROP)\\(")
  set(suites "")
  foreach(file ${ARGN})
    file(STRINGS ${file} lines REGEX "${macro}")
    list(FILTER lines INCLUDE REGEX "${macro}")  # a semicolon has cut some in two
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

# kvorum_label(<test> <label>...): the target <label>_tests builds the tests of that label alone.
function(kvorum_label name)
  foreach(label ${ARGN})
    if(NOT TARGET ${label}_tests)
      add_custom_target(${label}_tests)
    endif()
    add_dependencies(${label}_tests ${name})
  endforeach()
endfunction()
