# Precompiled headers for the libraries that most sources include. A source file must still include
# what it uses, because KVORUM_UNITY=OFF compiles without them.

if(KVORUM_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(KVORUM_PRECOMPILED TRUE)
endif()

# Only headers that nearly every unit includes pay off, because g++ instantiates the templates that
# a set uses in each unit again. The project's own headers change too often.
set(KVORUM_STANDARD_HEADERS
  <algorithm> <atomic> <chrono> <deque> <functional> <map> <memory> <optional> <set> <span>
  <sstream> <string> <thread> <unordered_map> <variant> <vector>
  <absl/container/flat_hash_map.h> <absl/status/statusor.h> <absl/strings/str_join.h>
  <absl/strings/str_split.h> <absl/synchronization/mutex.h>)
set(KVORUM_PROTO_HEADERS <proto/raft.pb.h> <proto/raft_internal.pb.h> <proto/rpc.pb.h>)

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
  # instead, which holds the preprocessed headers, so two checkouts can share their objects.
  set(sum ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${set}.dir/cmake_pch.hxx.gch.sum)
  set(folders $<TARGET_PROPERTY:${set},INCLUDE_DIRECTORIES>)
  add_custom_command(OUTPUT ${sum}
    COMMAND ${CMAKE_CXX_COMPILER} -std=c++${CMAKE_CXX_STANDARD} -isystem generated
      "$<$<BOOL:${folders}>:-I$<JOIN:${folders},;-I>>" -E -P -dD -w
      -MD -MF ${sum}.d -MT ${sum} -o ${sum} ${source}
    DEPENDS ${source} kvorum_generated
    DEPFILE ${sum}.d
    WORKING_DIRECTORY ${CMAKE_BINARY_DIR}
    COMMENT "Preprocessing ${set}" COMMAND_EXPAND_LISTS VERBATIM)
  add_library(${set} OBJECT ${source} ${sum})
  target_link_libraries(${set} PRIVATE ${ARG_DEPS})
  target_include_directories(${set} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/generated)
  target_precompile_headers(${set} PRIVATE ${ARG_HEADERS})
endfunction()

# Makes `target` use the set that its folder names in ${precompiled_headers}.
function(kvorum_use_headers target)
  if(KVORUM_PRECOMPILED AND precompiled_headers)
    target_precompile_headers(${target} REUSE_FROM ${precompiled_headers})
    # g++ rejects the set unless the macros of the set's libraries are defined here too.
    target_compile_definitions(${target} PRIVATE
      $<TARGET_PROPERTY:${precompiled_headers},COMPILE_DEFINITIONS>)
    # If g++ rejects the set, it reads the headers themselves, which costs only time.
    target_include_directories(${target} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/generated)
    target_compile_options(${target} PRIVATE -Wno-error=invalid-pch
      $<TARGET_PROPERTY:${precompiled_headers},COMPILE_OPTIONS>)
  endif()
endfunction()
