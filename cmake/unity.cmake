# Unity builds: neighbouring sources are compiled as one, so that the headers they share are read
# once (docs/design/building.md has what that saves). Two rules follow: names in the anonymous
# namespaces of one target differ, and a source includes what it uses all the same
# (KVORUM_UNITY=OFF, which `./dev lint` sets, compiles each alone).
#
# CMake's own UNITY_BUILD does nearly this. It names sources by absolute paths, which no compiler
# cache shares between two checkouts, and cuts batches without regard to folders, so that one new
# file changes all batches behind it. Here small folders share a batch whole, and large ones are cut
# into batches of their own.

option(KVORUM_UNITY "Compile neighbouring sources together" ON)
set(KVORUM_UNITY_BATCH 40 CACHE STRING "Sources compiled as one, at most")

# kvorum_sources(<target> <file>...): adds sources, relative to the current folder.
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

# In batches of equal size.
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

# kvorum_generated_sources(<target> <file>...): adds what protoc has made, as one batch. Each of its
# files of messages has two static arrays of the same names.
function(kvorum_generated_sources target)
  target_sources(${target} PRIVATE ${ARGN})
  if(NOT KVORUM_UNITY)
    return()
  endif()
  set_source_files_properties(${ARGN} PROPERTIES HEADER_FILE_ONLY ON)
  # This header has members of those names, which are to stay.
  set(text "#include <google/protobuf/generated_message_reflection.h>\n")
  foreach(source ${ARGN})
    get_filename_component(name ${source} NAME)
    get_filename_component(stem ${source} NAME_WE)
    foreach(array schemas file_default_instances)
      string(APPEND text "#undef ${array}\n#define ${array} ${array}_of_${stem}\n")
    endforeach()
    string(APPEND text "#include \"proto/${name}\"\n")
  endforeach()
  set(file ${CMAKE_CURRENT_BINARY_DIR}/unity/${target}.pb.cc)
  file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
  target_sources(${target} PRIVATE ${file})
endfunction()

# kvorum_allow_own_types(<target>): a coroutine's frame, and a class of one source, may hold types
# of that source's anonymous namespace: no other source sees either. g++ looks for the fault, a
# header that does so, in all that is included, and so in sources compiled together.
function(kvorum_allow_own_types target)
  if(KVORUM_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
endfunction()
