# Strips debug information from a package's programs. Symbols are kept, so that the stack trace of a
# crash has function names.

file(GLOB_RECURSE programs ${CPACK_TEMPORARY_DIRECTORY}/*/usr/bin/kvorum
  ${CPACK_TEMPORARY_DIRECTORY}/*/usr/bin/kvorumutl)
foreach(program ${programs})
  execute_process(COMMAND ${CPACK_KVORUM_STRIP} --strip-debug ${program} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
