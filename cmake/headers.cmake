# Precompiled headers for the libraries that most tests include. A source file must still include
# what it uses, because KVORUM_UNITY=OFF compiles without them.

if(KVORUM_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(KVORUM_PRECOMPILED TRUE)
endif()

# kvorum_headers(<set> DEPS <library>... HEADERS <header>...) defines a set of precompiled headers
# for kvorum_use_headers.
function(kvorum_headers set)
  if(NOT KVORUM_PRECOMPILED)
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "DEPS;HEADERS" ${ARGN})
  # CMake precompiles headers only as part of a target, and a target needs a source file.
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${set}.cc)
  list(TRANSFORM ARG_HEADERS REPLACE ".+" "#include \\0\n" OUTPUT_VARIABLE includes)
  list(JOIN includes "" includes)
  file(CONFIGURE OUTPUT ${source} CONTENT "${includes}")
  # A precompiled header contains absolute paths. With CCACHE_PCH_EXTSUM, ccache hashes this file
  # instead, which holds the preprocessed headers, so two checkouts can share the tests' objects.
  set(sum ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${set}.dir/cmake_pch.hxx.gch.sum)
  add_custom_command(OUTPUT ${sum}
    COMMAND ${CMAKE_CXX_COMPILER} -std=c++${CMAKE_CXX_STANDARD} -isystem generated -E -P -dD
      -MD -MF ${sum}.d -MT ${sum} -o ${sum} ${source}
    DEPENDS ${source} kvorum_generated
    DEPFILE ${sum}.d
    WORKING_DIRECTORY ${CMAKE_BINARY_DIR} VERBATIM)
  add_library(${set} OBJECT ${source} ${sum})
  target_link_libraries(${set} PRIVATE ${ARG_DEPS})
  target_precompile_headers(${set} PRIVATE ${ARG_HEADERS})
endfunction()

# Makes `target` use the set that its folder names in ${test_headers}. Only tests/ sets it.
function(kvorum_use_headers target)
  if(KVORUM_PRECOMPILED AND test_headers)
    target_precompile_headers(${target} REUSE_FROM ${test_headers})
    # g++ rejects the set unless the macros of the set's libraries are defined here too.
    target_compile_definitions(${target} PRIVATE
      $<TARGET_PROPERTY:${test_headers},COMPILE_DEFINITIONS>)
    target_compile_options(${target} PRIVATE $<TARGET_PROPERTY:${test_headers},COMPILE_OPTIONS>)
  endif()
endfunction()
