#include "cmd/kvorumctl/console/routes.h"

#include <functional>
#include <map>

#include "base/check.h"
#include "base/strings.h"
#include "proto/activity.pb.h"
#include "proto/audit.pb.h"
#include "proto/http.pb.h"
#include "proto/kvorum.pb.h"
#include "proto/lease_keys.pb.h"
#include "proto/relay.pb.h"
#include "proto/rpc.pb.h"
#include "proto/traffic.pb.h"
#include "proto/usage.pb.h"

namespace kvorum::ctl::console {
namespace {

using RpcRoutes = std::map<std::string, RpcRoute, std::less<>>;

// Adds a method under the path in its google.api.http option. Naming `Request` makes the linker
// keep the descriptors of its file.
template <typename Request>
void AddRoute(const char* service, const char* name, RpcRoute::Kind kind, RpcRoutes* routes) {
  const auto* method =
      Request::descriptor()->file()->FindServiceByName(service)->FindMethodByName(name);
  CHECK(method != nullptr && method->input_type() == Request::descriptor()) << name;
  auto* const factory = google::protobuf::MessageFactory::generated_factory();
  routes->emplace(method->options().GetExtension(google::api::http).post(),
                  RpcRoute{.kind = kind,
                           .method = StrCat("/", method->service()->full_name(), "/", name),
                           .request = &Request::default_instance(),
                           .response = factory->GetPrototype(method->output_type())});
}

RpcRoutes MakeRpcRoutes() {
  using enum RpcRoute::Kind;
  RpcRoutes routes;
  AddRoute<etcdserverpb::RangeRequest>("KV", "Range", kOrdinary, &routes);
  AddRoute<etcdserverpb::TxnRequest>("KV", "Txn", kOrdinary, &routes);
  AddRoute<etcdserverpb::WatchRequest>("Watch", "Watch", kWatch, &routes);
  AddRoute<etcdserverpb::LeaseLeasesRequest>("Lease", "LeaseLeases", kOrdinary, &routes);
  AddRoute<etcdserverpb::LeaseTimeToLiveRequest>("Lease", "LeaseTimeToLive", kOrdinary, &routes);
  AddRoute<etcdserverpb::MemberListRequest>("Cluster", "MemberList", kDiagnostic, &routes);
  AddRoute<etcdserverpb::StatusRequest>("Maintenance", "Status", kDiagnostic, &routes);
  AddRoute<etcdserverpb::AuthenticateRequest>("Auth", "Authenticate", kLogin, &routes);
  AddRoute<etcdserverpb::AuthStatusRequest>("Auth", "AuthStatus", kOrdinary, &routes);
  AddRoute<etcdserverpb::AuthUserListRequest>("Auth", "UserList", kOrdinary, &routes);
  AddRoute<etcdserverpb::AuthUserGetRequest>("Auth", "UserGet", kOrdinary, &routes);
  AddRoute<etcdserverpb::AuthRoleListRequest>("Auth", "RoleList", kOrdinary, &routes);
  AddRoute<etcdserverpb::AuthRoleGetRequest>("Auth", "RoleGet", kOrdinary, &routes);
  AddRoute<kvorumpb::DescribeRequest>("Diagnostics", "Describe", kDiagnostic, &routes);
  AddRoute<kvorumpb::LeaseKeysRequest>("Leases", "Keys", kOrdinary, &routes);
  AddRoute<kvorumpb::UsageRequest>("Usage", "Measure", kSlow, &routes);
  AddRoute<kvorumpb::ActivityRequest>("Activity", "Sample", kSlow, &routes);
  AddRoute<kvorumpb::AuditSearchRequest>("Audit", "Search", kSlow, &routes);
  AddRoute<kvorumpb::TrafficRequest>("Traffic", "History", kOrdinary, &routes);
  AddRoute<kvorumpb::RelayRequest>("Relay", "Ask", kRelayed, &routes);
  return routes;
}

}  // namespace

const RpcRoute* FindRpcRoute(std::string_view path) {
  static const RpcRoutes routes = MakeRpcRoutes();
  const auto found = routes.find(path);
  return found == routes.end() ? nullptr : &found->second;
}

const char* PlainRouteContentType(std::string_view path) {
  if (path == "/metrics") return "text/plain; charset=utf-8";
  return path == "/health" || path == "/version" ? "application/json" : nullptr;
}

}  // namespace kvorum::ctl::console
