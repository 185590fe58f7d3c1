#include "cmd/kvorumctl/restore/cluster.h"

#include <absl/strings/match.h>

namespace kvorum::ctl::restore {

StatusOr<etcdserverpb::RangeResponse> RemoteCluster::Range(
    const etcdserverpb::RangeRequest& request) {
  etcdserverpb::RangeResponse response;
  RETURN_IF_ERROR(session_.Call("/etcdserverpb.KV/Range", request, &response));
  return response;
}

StatusOr<etcdserverpb::TxnResponse> RemoteCluster::Txn(const etcdserverpb::TxnRequest& request,
                                                       bool* ambiguous) {
  etcdserverpb::TxnResponse response;
  RETURN_IF_ERROR(session_.Call("/etcdserverpb.KV/Txn", request, &response, ambiguous));
  return response;
}

StatusOr<bool> RemoteCluster::IsLeaseAlive(int64_t lease) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  etcdserverpb::LeaseTimeToLiveResponse response;
  const Status status = session_.Call("/etcdserverpb.Lease/LeaseTimeToLive", request, &response);
  if (IsLeaseNotFound(status)) return false;
  RETURN_IF_ERROR(status);
  return response.ttl() >= 0;
}

bool IsTooLarge(const Status& status) {
  // The errors that gRPC raises for its message limits have various texts.
  return status.message() == "etcdserver: request is too large" ||
         status.message() == "etcdserver: too many operations in txn request" ||
         (absl::IsResourceExhausted(status) && !absl::StartsWith(status.message(), "etcdserver: "));
}

bool IsLeaseNotFound(const Status& status) {
  return status.message() == "etcdserver: requested lease not found";
}

}  // namespace kvorum::ctl::restore
