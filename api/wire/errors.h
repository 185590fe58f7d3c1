#pragma once
// The only mapping from a server::Error to what a client receives: a gRPC code and etcd's exact
// text.
//
// Clients match on the text, so no other code may compose, prefix or translate it. Two errors are
// sent as Unknown although etcd's client library assigns them another code, because the etcd server
// sends them without a status. Follows etcd api/v3rpc/rpctypes/error.go and
// server/etcdserver/api/v3rpc/util.go.

#include <grpcpp/support/status.h>

#include <string>
#include <string_view>

#include "server/errors.h"

namespace kvorum::api {

// The gRPC code and text of an error. The text has static storage duration.
struct ErrorEntry {
  grpc::StatusCode code;
  std::string_view text;
};
ErrorEntry DescribeError(server::Error error);

// Returns Go's name for `code`, such as "InvalidArgument".
const char* NameOf(grpc::StatusCode code);
// Formats `status` as Go does: "rpc error: code = .. desc = ..".
std::string GoErrorText(const grpc::Status& status);

// Returns the final status of an RPC that failed with `error`, or OK for kOk.
grpc::Status ToStatus(server::Error error);

}  // namespace kvorum::api
