# The target "static" links the three programs a second time, without shared libraries, into
# static/ (docs/design/building.md). It reuses the object files of the regular programs.

# The archives are listed here, because pkg-config needs half a minute to resolve Abseil's and does
# not know RocksDB's. The linker takes only the members that are needed.
get_target_property(abseil_directory absl::base LOCATION)
cmake_path(GET abseil_directory PARENT_PATH abseil_directory)
file(GLOB abseil_archives ${abseil_directory}/libabsl_*.a)
if(NOT abseil_archives)  # Only Debian has the static form of every library.
  return()
endif()
# Debian's unwinder takes no lock, so a signal handler may call it. The unwinder of conda-forge's
# GCC was built for a glibc without _dl_find_object, and takes a lock. That GCC may be the one in
# the PATH, so the dynamically linked server gets Debian's unwinder too.
file(GLOB unwinders /usr/lib/gcc/${CMAKE_LIBRARY_ARCHITECTURE}/*/libgcc_eh.a)
list(SORT unwinders COMPARE NATURAL)
list(POP_BACK unwinders unwinder)
target_link_libraries(kvorum PRIVATE ${unwinder})
# conda-forge's C++ library refers to these functions weakly, so the linker could leave them null.
set(weak_references
  pthread_cond_broadcast pthread_cond_destroy pthread_cond_signal pthread_cond_wait pthread_detach
  pthread_getspecific pthread_join pthread_key_create pthread_key_delete pthread_mutex_lock
  pthread_mutex_unlock pthread_once pthread_rwlock_rdlock pthread_rwlock_unlock
  pthread_rwlock_wrlock pthread_setspecific sched_yield __cxa_thread_atexit_impl)
list(TRANSFORM weak_references PREPEND LINKER:--undefined=)
set(system_archives
  rocksdb gflags snappy bz2 lz4 zstd
  grpc++ grpc gpr upb address_sorting re2 cares protobuf ${abseil_archives}
  expat nghttp2 yaml ssl crypto crypt z profiler atomic ${unwinder})

# Sets `variable` to the project's own archives that `target` links, directly or indirectly. Linking
# them as targets would also link the shared libraries that they depend on.
function(kvorum_own_archives variable target)
  set(found "")
  get_target_property(pending ${target} LINK_LIBRARIES)
  while(pending)
    list(POP_FRONT pending library)
    if(NOT library MATCHES "^kvorum_" OR library IN_LIST found)
      continue()
    endif()
    get_target_property(type ${library} TYPE)
    if(type STREQUAL "STATIC_LIBRARY")
      list(APPEND found ${library})
      get_target_property(dependencies ${library} LINK_LIBRARIES)
      if(dependencies)
        list(APPEND pending ${dependencies})
      endif()
    endif()
  endwhile()
  list(TRANSFORM found REPLACE ".+" "$<TARGET_FILE:\\0>")
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

add_custom_target(static)
# Otherwise CMake passes its own --dependency-file, which overrides the one below.
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)

# kvorum_static_program(<program> <target with its objects> [<library to link first>...]) adds the
# target <program>_static.
function(kvorum_static_program program objects)
  set(target ${program}_static)
  set(directory ${CMAKE_BINARY_DIR}/static)
  add_executable(${target} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${objects}>)
  set_target_properties(${target} PROPERTIES
    OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${directory} LINKER_LANGUAGE CXX)
  kvorum_own_archives(own_archives ${objects})
  target_link_libraries(${target} PRIVATE kvorum_static_setup
    -Wl,--start-group ${ARGN} ${own_archives} ${system_archives} -Wl,--end-group)
  # Without PIE, libgcc's unwinder takes a lock, which is not safe in a signal handler.
  # deploy/release/collect-programs reads the list of inputs to find the libraries.
  target_link_options(${target} PRIVATE -static-pie ${weak_references}
    LINKER:--dependency-file=${directory}/${program}.inputs)
  # mold 2.37 leaves two relocations of a static PIE unwritten. If it reuses an older file, they
  # keep that file's bytes, and the program can crash at startup.
  add_custom_command(TARGET ${target} PRE_LINK
    COMMAND ${CMAKE_COMMAND} -E rm -f ${directory}/${program})
  add_dependencies(static ${target})
endfunction()

kvorum_static_program(kvorumctl kvorumctl)
kvorum_static_program(kvorumutl kvorumutl)
kvorum_static_program(kvorum kvorum_main jemalloc_pic)
kvorum_link_hot_code_first(kvorum_static)
target_sources(kvorum_static PRIVATE base/log/thread_signal_stacks.cc)
target_compile_definitions(kvorum_static PRIVATE KVORUM_STATIC)
target_link_options(kvorum_static PRIVATE LINKER:--wrap=pthread_create ${pgo_link_options})
