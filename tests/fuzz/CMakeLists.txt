# Fuzz targets for the decoders of external input; see target.h. `./dev fuzz NAME SECONDS` searches
# for new inputs. In a normal build, one program replays the corpus of each target as a test.
option(KVORUM_FUZZ "Build the fuzz targets with libFuzzer, which needs clang" OFF)

# kvorum_fuzz(<name>_fuzz.cc [DEPS <library>...] [SOURCES <file>...]) adds a fuzz target. DEPS and
# SOURCES apply only to its fuzzer. SOURCES lists files, relative to the repository root, that
# replace a library which is slow to compile.
function(kvorum_fuzz source)
  string(REPLACE "_fuzz.cc" "" name ${source})
  cmake_parse_arguments(ARG "" "" "DEPS;SOURCES" ${ARGN})
  if(KVORUM_FUZZ)
    list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
    add_executable(${name}_fuzz ${source} ${ARG_SOURCES})
    target_link_libraries(${name}_fuzz PRIVATE kvorum_base ${ARG_DEPS})
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    target_compile_definitions(${name}_fuzz PRIVATE KVORUM_FUZZER)
    return()
  endif()
  set(replayed_sources ${replayed_sources} ${source} PARENT_SCOPE)
  kvorum_test_entry(${name}_fuzz SLOW NEEDS fuzz_replay TIMEOUT 300 LABELS unit asan
    COMMAND fuzz_replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
endfunction()

kvorum_fuzz(backup_fuzz.cc DEPS kvorum_backup_format)
kvorum_fuzz(boltfile_fuzz.cc DEPS kvorum_mvcc)
kvorum_fuzz(checkpoint_fuzz.cc
  DEPS kvorum_proto
  SOURCES
    mvcc/backend/counters.cc
    mvcc/backend/directory/checkpoint_dir.cc
    mvcc/backend/files/manifest_format.cc
    server/peer/codec/checkpoint_codec.cc
    server/peer/codec/codec.cc
    tests/testing/fault_env.cc
    tests/testing/sparse_image.cc
    tests/testing/unsynced.cc)
kvorum_fuzz(config_file_fuzz.cc DEPS kvorum_flags)
kvorum_fuzz(diagnose_fuzz.cc DEPS kvorum_console)
kvorum_fuzz(digest_fuzz.cc
  DEPS kvorum_proto nlohmann_json::nlohmann_json
  SOURCES
    net/http/message.cc
    server/corruption/digest_comparison.cc
    server/peer/digest_report.cc
    server/peer/identity.cc)
kvorum_fuzz(flags_fuzz.cc DEPS kvorum_flags)
kvorum_fuzz(gateway_fuzz.cc
  DEPS kvorum_proto kvorum_protojson
  SOURCES api/http/gateway/json_framer.cc)
kvorum_fuzz(http2_fuzz.cc
  DEPS absl::cord absl::inlined_vector gRPC::grpc++ kvorum_proto PkgConfig::PC_NGHTTP2
  SOURCES
    api/transport/grpc_headers.cc
    api/transport/grpc_session.cc
    api/transport/output_buffer.cc
    api/wire/byte_buffer.cc
    api/wire/errors.cc
    api/wire/message_budget.cc
    api/wire/wire.cc
    server/memory_limit.cc)
kvorum_fuzz(join_fuzz.cc DEPS kvorum_features)
kvorum_fuzz(peer_fuzz.cc DEPS kvorum_server_peer)
kvorum_fuzz(pem_fuzz.cc DEPS kvorum_server_tokens)
kvorum_fuzz(relay_fuzz.cc
  DEPS gRPC::grpc++ kvorum_proto
  SOURCES
    features/relay/methods.cc
    features/relay/protocol.cc
    net/http/message.cc
    server/peer/identity.cc)
kvorum_fuzz(renewal_fuzz.cc SOURCES server/peer/codec/renewal_codec.cc)
kvorum_fuzz(request_fuzz.cc
  DEPS kvorum_server kvorum_testing GTest::gtest
  SOURCES api/wire/validate.cc)
kvorum_fuzz(snap_fuzz.cc DEPS kvorum_wal)
kvorum_fuzz(token_fuzz.cc DEPS kvorum_server_tokens)
kvorum_fuzz(wal_fuzz.cc DEPS kvorum_wal kvorum_testing)

if(NOT KVORUM_FUZZ)
  add_executable(fuzz_replay)
  kvorum_sources(fuzz_replay ${replayed_sources} replay_main.cc)
  kvorum_use_headers(fuzz_replay)
  target_link_libraries(fuzz_replay PRIVATE
    kvorum_features kvorum_flags kvorum_testing GTest::gtest)
endif()
