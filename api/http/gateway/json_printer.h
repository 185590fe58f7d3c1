#pragma once
// Prints gateway responses in etcd's JSON form: proto field names, no default values, and 64-bit
// integers and bytes as strings. The functions are pure.

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::api {

StatusOr<std::string> PrintJson(const google::protobuf::Message& message);

// Returns the JSON form of an error, such as {"code":5,"message":"..."}.
std::string ErrorJson(int code, std::string_view message);

}  // namespace kvorum::api
