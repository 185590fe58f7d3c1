#include "features/relay/methods.h"

namespace kvorum::relay {

using kvorumpb::RelayRequest;
using kvorumpb::RelayResponse;

const char* MethodOf(const RelayRequest& request) {
  switch (request.request_case()) {
    case RelayRequest::kStatus:
      return "/etcdserverpb.Maintenance/Status";
    case RelayRequest::kMemberList:
      return "/etcdserverpb.Cluster/MemberList";
    case RelayRequest::kDescribe:
      return "/kvorumpb.Diagnostics/Describe";
    case RelayRequest::kActivity:
      return "/kvorumpb.Activity/Sample";
    case RelayRequest::kAuditSearch:
      return "/kvorumpb.Audit/Search";
    case RelayRequest::kTraffic:
      return "/kvorumpb.Traffic/History";
    case RelayRequest::REQUEST_NOT_SET:
      break;
  }
  return nullptr;
}

const google::protobuf::Message& InnerRequest(const RelayRequest& request) {
  return RelayRequest::GetReflection()->GetMessage(
      request, RelayRequest::descriptor()->FindFieldByNumber(request.request_case()));
}

// A request and its response have the same field number.
google::protobuf::Message* InnerResponse(const RelayRequest& request, RelayResponse* response) {
  return RelayResponse::GetReflection()->MutableMessage(
      response, RelayResponse::descriptor()->FindFieldByNumber(request.request_case()));
}

}  // namespace kvorum::relay
