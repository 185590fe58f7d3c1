# The training of the released server (deploy/release/optimize-server). It needs no GoogleTest.
add_executable(training_load EXCLUDE_FROM_ALL load.cc)
target_compile_options(training_load PRIVATE -O0)  # Nearly all of its time is spent in gRPC.
target_link_libraries(training_load PRIVATE kvorum_proto_grpc)

kvorum_test_entry(training_test SLOW
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/train $<TARGET_FILE:kvorum> $<TARGET_FILE:training_load> 6
  NEEDS kvorum training_load TIMEOUT 300 LABELS e2e)
