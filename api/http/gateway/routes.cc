#include "api/http/gateway/routes.h"

#include "base/check.h"
#include "base/strings.h"
#include "proto/http.pb.h"

namespace kvorum::api {
namespace {

using google::api::HttpRule;
using google::protobuf::MethodDescriptor;

void Add(const HttpRule& rule, const MethodDescriptor* method, GatewayRoutes* routes) {
  CHECK(!rule.post().empty() && rule.body() == "*") << method->full_name();
  GatewayRoute route;
  route.method = StrCat("/", method->service()->full_name(), "/", method->name());
  route.descriptor = method;
  CHECK(routes->emplace(rule.post(), std::move(route)).second) << rule.post();
  for (const HttpRule& more : rule.additional_bindings()) Add(more, method, routes);
}

}  // namespace

GatewayRoutes MakeGatewayRoutes(const std::vector<std::string>& services) {
  GatewayRoutes routes;
  for (const std::string& name : services) {
    const google::protobuf::ServiceDescriptor* const service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    CHECK(service != nullptr) << name << " is in no proto file";
    for (int i = 0; i < service->method_count(); ++i) {
      const MethodDescriptor* const method = service->method(i);
      if (!method->options().HasExtension(google::api::http)) continue;
      Add(method->options().GetExtension(google::api::http), method, &routes);
    }
  }
  return routes;
}

}  // namespace kvorum::api
