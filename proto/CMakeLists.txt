# The wire definitions and the code made from them. Generated files go to the build tree and are
# included as "proto/<name>.pb.h". Two libraries, because few may see gRPC:
#   kvorum_proto       messages, on protobuf alone
#   kvorum_proto_grpc  service stubs and skeletons, on gRPC
set(message_protos
    activity audit auth backup console election etcdserver health http kv kvorum lease lease_keys
    lock membership otlp raft raft_internal record relay rpc snap traffic usage version)
set(service_protos election health lock otlp rpc)

set(generated_dir ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated_dir}/proto)

# Resolved through the packages, so that compiler, plugin and library are of one installation.
get_target_property(KVORUM_PROTOC protobuf::protoc LOCATION)
get_target_property(KVORUM_GRPC_PLUGIN gRPC::grpc_cpp_plugin LOCATION)
find_program(KVORUM_PROTOC protoc REQUIRED)
find_program(KVORUM_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)

# Every file may import every other; a change of one regenerates all, which takes a second.
list(TRANSFORM message_protos REPLACE "(.+)" "${CMAKE_CURRENT_SOURCE_DIR}/\\1.proto"
     OUTPUT_VARIABLE proto_files)
list(TRANSFORM message_protos REPLACE "(.+)" "${generated_dir}/proto/\\1.pb.cc"
     OUTPUT_VARIABLE message_sources)
list(TRANSFORM message_protos REPLACE "(.+)" "${generated_dir}/proto/\\1.pb.h"
     OUTPUT_VARIABLE message_headers)
list(TRANSFORM service_protos REPLACE "(.+)" "${CMAKE_CURRENT_SOURCE_DIR}/\\1.proto"
     OUTPUT_VARIABLE service_files)
list(TRANSFORM service_protos REPLACE "(.+)" "${generated_dir}/proto/\\1.grpc.pb.cc"
     OUTPUT_VARIABLE service_sources)
list(TRANSFORM service_protos REPLACE "(.+)" "${generated_dir}/proto/\\1.grpc.pb.h"
     OUTPUT_VARIABLE service_headers)

add_custom_command(
  OUTPUT ${message_sources} ${message_headers}
  COMMAND ${KVORUM_PROTOC} -I${CMAKE_SOURCE_DIR} --cpp_out=${generated_dir} ${proto_files}
  DEPENDS ${proto_files}
  COMMENT "Generating the message classes")
add_custom_command(
  OUTPUT ${service_sources} ${service_headers}
  COMMAND ${KVORUM_PROTOC} -I${CMAKE_SOURCE_DIR} --grpc_out=${generated_dir}
          --plugin=protoc-gen-grpc=${KVORUM_GRPC_PLUGIN} ${service_files}
  DEPENDS ${proto_files}
  COMMENT "Generating the service classes")

# The headers alone, for tools that read the sources.
add_custom_target(kvorum_generated DEPENDS ${message_headers} ${service_headers})

# SYSTEM and -w: warnings of generated code are nobody's here to fix. Nobody steps through it either
# (-g0).
add_library(kvorum_proto STATIC ${message_headers})
kvorum_generated_sources(kvorum_proto ${message_sources})
kvorum_profile_sources(kvorum_proto)
target_include_directories(kvorum_proto SYSTEM PUBLIC ${generated_dir})
target_compile_options(kvorum_proto PRIVATE -w -g0)
target_link_libraries(kvorum_proto PUBLIC protobuf::libprotobuf Threads::Threads)

# For clients: those of tests and a member's start (server/discovery/). So the optimizer's time is
# better saved.
add_library(kvorum_proto_grpc STATIC ${service_headers})
kvorum_generated_sources(kvorum_proto_grpc ${service_sources})
target_compile_options(kvorum_proto_grpc PRIVATE -w -g0 -O0)
# absl::synchronization is named because the packaged gRPC does not name it for its users.
target_link_libraries(kvorum_proto_grpc PUBLIC kvorum_proto gRPC::grpc++ absl::synchronization)
