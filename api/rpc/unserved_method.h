#pragma once
// The status for RPCs of unknown methods.

#include <grpcpp/support/status.h>

#include <string_view>

namespace kvorum::api {

// Returns Unimplemented, with grpc-go's text for an unknown service or method. `method` is the
// request path, such as "/etcdserverpb.KV/Foo".
grpc::Status UnservedMethod(std::string_view method);

}  // namespace kvorum::api
