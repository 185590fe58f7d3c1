#pragma once
// Prints Protobuf messages in etcd's JSON form: proto field names, no default values, and 64-bit
// integers and bytes as strings.

#include <google/protobuf/message.h>

#include <string>

#include "base/status.h"

namespace kvorum::protojson {

StatusOr<std::string> PrintJson(const google::protobuf::Message& message);

}  // namespace kvorum::protojson
