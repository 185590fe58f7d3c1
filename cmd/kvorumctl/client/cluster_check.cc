#include "cmd/kvorumctl/client/cluster_check.h"

#include <memory>

#include "base/strings.h"
#include "cmd/kvorumctl/client/connection_errors.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {
namespace {

// With authentication enabled, the refusal of a watch is the only response with a header that etcd
// sends to anyone, from its local state. This watch is invalid in all releases: it has an empty
// range and a negative revision.
Status ReadAnonymousHeader(Connection& connection, const ClusterCheck& check,
                           etcdserverpb::WatchResponse* response) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream,
                   connection.OpenStream("/etcdserverpb.Watch/Watch", {}));
  const Cancellation::Hook hook(check.cancellation, [&stream] { stream->Cancel(); });
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("kvorumctl");
  request.mutable_create_request()->set_range_end("kvorumctl");
  request.mutable_create_request()->set_start_revision(-1);
  stream->Write(request);
  ASSIGN_OR_RETURN(const bool received, stream->Read(response, check.deadline));
  return received ? Status()
                  : absl::DeadlineExceededError("no response within the command timeout");
}

}  // namespace

Status CheckCluster(Connection& connection, const ClusterCheck& check) {
  etcdserverpb::WatchResponse response;
  Status status = ReadAnonymousHeader(connection, check, &response);
  if (IsLearnerRejection(status)) {
    if (check.expects_learner) return absl::OkStatus();
    return absl::UnavailableError("this URL leads to a learner instead of this member");
  }
  if (IsConnectionFailure(status)) {
    return absl::UnavailableError(
        ExplainConnectionError(ToStd(status.message()), connection.uses_tls()));
  }
  if (!status.ok()) return status;
  const ClusterId found(response.header().cluster_id());
  if (found == check.cluster) return absl::OkStatus();
  return absl::UnavailableError(StrCat("this URL leads to another cluster, ", HexId(found)));
}

}  // namespace kvorum::ctl
