# Unity builds compile neighbouring sources as one translation unit, so that their shared headers
# are parsed once (docs/design/building.md gives the savings). Two rules follow. Names in the
# anonymous namespaces of one target must be unique. Each source must still include what it uses,
# because KVORUM_UNITY=OFF, which the preset `single` sets, compiles each file separately.
#
# CMake's UNITY_BUILD is similar, but has two drawbacks. It includes sources by absolute path, so
# two checkouts cannot share a compiler cache. It also forms batches regardless of folders, so one
# new file changes all later batches. Here, small folders share a batch without being split, and
# large folders are split into batches of their own.

option(KVORUM_UNITY "Compile neighbouring sources together" ON)
set(KVORUM_UNITY_BATCH 40 CACHE STRING "Sources compiled as one, at most")

# kvorum_sources(<target> <file>...) adds sources, relative to the current folder.
function(kvorum_sources target)
  if(NOT KVORUM_UNITY)
    target_sources(${target} PRIVATE ${ARGN})
    return()
  endif()
  set(folders "")
  foreach(source ${ARGN})
    get_filename_component(folder ${source} DIRECTORY)
    list(APPEND folders "./${folder}")
    list(APPEND "in_./${folder}" ${source})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  set(batch "")
  foreach(folder ${folders})
    list(LENGTH batch have)
    list(LENGTH in_${folder} more)
    math(EXPR sum "${have} + ${more}")
    if(have GREATER 0 AND sum GREATER KVORUM_UNITY_BATCH)
      kvorum_unity_batches(${target} ${batch})
      set(batch "")
    endif()
    list(APPEND batch ${in_${folder}})
  endforeach()
  kvorum_unity_batches(${target} ${batch})
endfunction()

# Coroutines need tail calls to keep the stack flat.
set(KVORUM_COLD_OPTIONS -O1 -foptimize-sibling-calls)
# On x86, -O2 implies two options without which g++ rejects the precompiled headers.
include(CheckCXXCompilerFlag)
check_cxx_compiler_flag(-munroll-only-small-loops KVORUM_HAS_UNROLL_ONLY_SMALL_LOOPS)
if(KVORUM_HAS_UNROLL_ONLY_SMALL_LOOPS)
  list(APPEND KVORUM_COLD_OPTIONS -munroll-only-small-loops -mvzeroupper)
endif()

# kvorum_cold_sources(<target> <file>...) adds sources that are not on the path of a client request.
# They get batches of their own, and -O1, which compiles in a quarter less time than -O2. A lower
# level would slow down the other code, because the linker keeps only one copy of each template.
function(kvorum_cold_sources target)
  get_target_property(before ${target} SOURCES)
  kvorum_sources(${target} ${ARGN})
  get_target_property(units ${target} SOURCES)
  list(REMOVE_ITEM units ${before})
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    set_source_files_properties(${units} PROPERTIES COMPILE_OPTIONS "${KVORUM_COLD_OPTIONS}")
  endif()
endfunction()

set(KVORUM_HOT_LIBRARIES api mvcc raft wal server_peer http tls base proto server)
list(TRANSFORM KVORUM_HOT_LIBRARIES PREPEND kvorum_)

# kvorum_link_hot_code_first(<program>) names the libraries of the request path before all other
# inputs. mold keeps the first copy of each inline function, and with the copies of the cold sources
# a get needs about a fifth more CPU time. kvorum_server is last, because it has cold batches too.
function(kvorum_link_hot_code_first program)
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    foreach(library ${KVORUM_HOT_LIBRARIES})
      target_link_options(${program} PRIVATE $<TARGET_FILE:${library}>)
    endforeach()
  endif()
endfunction()

# Adds the sources in batches of equal size.
function(kvorum_unity_batches target)
  math(EXPR batches "(${ARGC} - 1 + ${KVORUM_UNITY_BATCH} - 1) / ${KVORUM_UNITY_BATCH}")
  math(EXPR size "(${ARGC} - 1 + ${batches} - 1) / ${batches}")
  while(ARGN)
    list(SUBLIST ARGN 0 ${size} batch)
    list(REMOVE_ITEM ARGN ${batch})
    list(LENGTH batch length)
    if(length EQUAL 1)
      target_sources(${target} PRIVATE ${batch})
      continue()
    endif()
    list(GET batch 0 first)
    string(REGEX REPLACE "\\.cc$" "_and_others.cc" first ${first})
    set(text "")
    foreach(source ${batch})
      file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
      string(APPEND text "#include \"${path}\"\n")
    endforeach()
    set(file ${CMAKE_CURRENT_BINARY_DIR}/unity/${target}/${first})
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
    target_sources(${target} PRIVATE ${file})
  endwhile()
endfunction()

# kvorum_generated_sources(<target> <file>...) adds protoc's output as one batch. Every generated
# message file defines static variables with the same names, which must be renamed.
function(kvorum_generated_sources target)
  target_sources(${target} PRIVATE ${ARGN})
  if(NOT KVORUM_UNITY)
    return()
  endif()
  set_source_files_properties(${ARGN} PROPERTIES HEADER_FILE_ONLY ON)
  # Includes this header first, because it has members with those names that must not be renamed.
  set(text "#include <google/protobuf/generated_message_reflection.h>\n")
  foreach(source ${ARGN})
    get_filename_component(name ${source} NAME)
    get_filename_component(stem ${source} NAME_WE)
    foreach(variable schemas file_default_instances file_message_globals _static_init2_)
      string(APPEND text "#undef ${variable}\n#define ${variable} ${variable}_of_${stem}\n")
    endforeach()
    string(APPEND text "#include \"proto/${name}\"\n")
  endforeach()
  set(file ${CMAKE_CURRENT_BINARY_DIR}/unity/${target}.pb.cc)
  file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
  target_sources(${target} PRIVATE ${file})
endfunction()

# kvorum_allow_own_types(<target>) disables -Wsubobject-linkage. A coroutine frame, or a class local
# to one source, may safely hold types from that source's anonymous namespace. g++ warns about this
# in any included file, and a unity build includes its sources.
function(kvorum_allow_own_types target)
  if(KVORUM_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
endfunction()
