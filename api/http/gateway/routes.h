#pragma once
// The gateway's routing table. It is built from the google.api.http options in the proto files, so
// every method of a registered service with such an option is served automatically.

#include <google/protobuf/descriptor.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::api {

struct GatewayRoute {
  std::string method;  // "/etcdserverpb.KV/Range"
  const google::protobuf::MethodDescriptor* descriptor = nullptr;
};

using GatewayRoutes = std::map<std::string, GatewayRoute, std::less<>>;

// Returns the routes by path, such as "/v3/kv/range". All use POST with the request as the body.
// `services` holds full names, such as "etcdserverpb.KV".
GatewayRoutes MakeGatewayRoutes(const std::vector<std::string>& services);

}  // namespace kvorum::api
