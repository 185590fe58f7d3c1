# C++ helpers of the Go tests in this directory, which `./dev compat` runs.

add_executable(grpc_relay route/relay/grpc_relay.cc)
# Debian's gRPC package does not declare its dependency on absl::synchronization.
target_link_libraries(grpc_relay PRIVATE gRPC::grpc++ absl::synchronization)
