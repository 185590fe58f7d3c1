# Runs the same seeds in two processes, with different allocators, and compares their trace hashes.
# Both allocators fill new memory with junk, so a read of uninitialized memory differs too.
set(first_environment MALLOC_PERTURB_=1)
set(second_environment LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=junk:true)
foreach(run first second)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env ${${run}_environment} ${SIMULATOR} 1 --seeds 10
    OUTPUT_VARIABLE ${run} ERROR_VARIABLE errors RESULT_VARIABLE result)
  # The loader only prints a warning if it cannot preload a library.
  if(NOT result EQUAL 0 OR NOT ${run} MATCHES "trace hash" OR errors MATCHES "LD_PRELOAD")
    message(FATAL_ERROR "The ${run} run failed:\n${${run}}${errors}")
  endif()
  # A slow run also prints its progress once a minute.
  string(REGEX REPLACE "seeds 1 to [1-9]:[^\n]*\n" "" ${run} "${${run}}")
endforeach()
if(NOT first STREQUAL second)
  message(FATAL_ERROR "Two runs of the same seeds differ:\n${first}\n${second}")
endif()
