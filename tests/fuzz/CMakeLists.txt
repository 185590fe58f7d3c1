# Fuzz targets for all decoders of external input; see target.h. `./dev fuzz NAME SECONDS` searches
# for new inputs. In a normal build, each target replays its corpus as a test.
option(KVORUM_FUZZ "Build the fuzz targets with libFuzzer, which needs clang" OFF)
if(NOT KVORUM_FUZZ)
  add_library(kvorum_fuzz_replay OBJECT replay_main.cc)
  target_link_libraries(kvorum_fuzz_replay PRIVATE kvorum_base)
endif()

# kvorum_fuzz(<name>_fuzz.cc DEPS <library>... [API <file>...]) adds a fuzz target. API lists the
# files that it needs from api/. A fuzzer is built with only those, because the whole folder is slow
# to compile.
function(kvorum_fuzz source)
  string(REPLACE "_fuzz.cc" "" name ${source})
  cmake_parse_arguments(ARG "" "" "DEPS;API" ${ARGN})
  add_executable(${name}_fuzz ${source})
  target_link_libraries(${name}_fuzz PRIVATE kvorum_base ${ARG_DEPS})
  kvorum_use_headers(${name}_fuzz)
  if(KVORUM_FUZZ)
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    target_compile_definitions(${name}_fuzz PRIVATE KVORUM_FUZZER)
    list(TRANSFORM ARG_API PREPEND ${CMAKE_SOURCE_DIR}/api/)
    target_sources(${name}_fuzz PRIVATE ${ARG_API})
    return()
  endif()
  if(ARG_API)
    target_link_libraries(${name}_fuzz PRIVATE kvorum_api)
  endif()
  target_link_libraries(${name}_fuzz PRIVATE kvorum_fuzz_replay)
  add_test(NAME ${name}_fuzz COMMAND ${name}_fuzz ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set_tests_properties(${name}_fuzz PROPERTIES TIMEOUT 300 LABELS unit)
  kvorum_label(${name}_fuzz unit)
endfunction()

kvorum_fuzz(backup_fuzz.cc DEPS kvorum_backup_format)
kvorum_fuzz(boltfile_fuzz.cc DEPS kvorum_mvcc)
kvorum_fuzz(config_file_fuzz.cc DEPS kvorum_flags)
kvorum_fuzz(diagnose_fuzz.cc DEPS kvorum_console)
kvorum_fuzz(flags_fuzz.cc DEPS kvorum_flags)
kvorum_fuzz(gateway_fuzz.cc
  DEPS kvorum_proto kvorum_protojson
  API http/gateway/json_framer.cc)
kvorum_fuzz(http2_fuzz.cc
  DEPS absl::cord absl::inlined_vector gRPC::grpc++ kvorum_proto PkgConfig::PC_NGHTTP2
  API
    transport/grpc_headers.cc
    transport/grpc_session.cc
    transport/output_buffer.cc
    wire/byte_buffer.cc
    wire/errors.cc
    wire/message_budget.cc
    wire/wire.cc)
kvorum_fuzz(join_fuzz.cc DEPS kvorum_features)
kvorum_fuzz(peer_fuzz.cc DEPS kvorum_server_peer)
kvorum_fuzz(pem_fuzz.cc DEPS kvorum_server_tokens)
kvorum_fuzz(request_fuzz.cc DEPS kvorum_server kvorum_testing GTest::gtest API wire/validate.cc)
kvorum_fuzz(snap_fuzz.cc DEPS kvorum_wal)
kvorum_fuzz(token_fuzz.cc DEPS kvorum_server_tokens)
kvorum_fuzz(wal_fuzz.cc DEPS kvorum_wal kvorum_testing)
