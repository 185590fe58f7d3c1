# The two stages of the released server's profile-guided and link-time optimization, which
# deploy/release/optimize-server runs (docs/design/building.md). Both stages use one build
# directory, because GCC keeps each profile beside its object file. They change the options of the
# request path's sources only, so the other objects are compiled once.

set(KVORUM_PGO "" CACHE STRING "The stage of profile-guided optimization: generate, use or empty")

if(KVORUM_PGO STREQUAL "generate")
  # Without atomic updates, threads would lose each other's counts.
  set(pgo_compile_options -fprofile-generate -fprofile-update=atomic)
  # cmd/kvorum/signals.cc refers to this function weakly, which would not extract it from libgcov.
  set(pgo_link_options -fprofile-generate LINKER:--undefined=__gcov_dump)
elseif(KVORUM_PGO STREQUAL "use")
  # Partial training optimizes code that the training did not run as usual, instead of for size.
  # ccache rejects the usual spelling, -fprofile-partial-training, and would then not make the
  # sources' paths relative as in the first stage. The profile identifies functions by those paths.
  # The counts need correction, because some threads still run while a member writes its profile.
  set(pgo_compile_options -flto -fprofile-use --profile-partial-training -fprofile-correction
    -Werror=missing-profile)
  # ar warns that it cannot index LTO objects, which is harmless, because mold uses no index.
  # GCC optimizes the least executed 1 % of the training for size, which includes rarer requests.
  # The parameter lowers that share to 0.1 %.
  set(pgo_link_options -flto=auto --param=hot-bb-count-ws-permille=999)
elseif(KVORUM_PGO)
  message(FATAL_ERROR "KVORUM_PGO must be generate, use or empty")
endif()

set(KVORUM_PROFILED_LIBRARIES ${KVORUM_HOT_LIBRARIES} kvorum_mvcc_format kvorum_server_lease)

# kvorum_profile_sources(<target>) applies the stage's options to the sources that the target has so
# far, if it is a library of the request path.
function(kvorum_profile_sources target)
  if(KVORUM_PGO AND target IN_LIST KVORUM_PROFILED_LIBRARIES)
    get_target_property(units ${target} SOURCES)
    set_property(SOURCE ${units} APPEND PROPERTY COMPILE_OPTIONS ${pgo_compile_options})
  endif()
endfunction()
