#include "api/rpc/unserved_method.h"

#include <google/protobuf/descriptor.h>

#include <string>
#include <tuple>

#include "proto/election.pb.h"
#include "proto/health.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {
namespace {

grpc::Status Unimplemented(const std::string& text) {
  return grpc::Status(grpc::StatusCode::UNIMPLEMENTED, text);
}

// A static library's object files are linked only if something refers to them.
void LinkDescriptors() {
  std::ignore = grpc::health::v1::HealthCheckRequest::descriptor();
  std::ignore = etcdserverpb::PutRequest::descriptor();
  std::ignore = v3lockpb::LockRequest::descriptor();
  std::ignore = v3electionpb::LeaderRequest::descriptor();
}

}  // namespace

grpc::Status UnservedMethod(std::string_view method) {
  LinkDescriptors();
  const std::string_view path = method.substr(method.starts_with('/') ? 1 : 0);
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) {
    return Unimplemented("malformed method name: \"" + std::string(method) + "\"");
  }
  const std::string service(path.substr(0, slash));
  const std::string name(path.substr(slash + 1));
  const auto* const pool = google::protobuf::DescriptorPool::generated_pool();
  if (pool->FindServiceByName(service) == nullptr)
    return Unimplemented("unknown service " + service);
  return Unimplemented("unknown method " + name + " for service " + service);
}

}  // namespace kvorum::api
