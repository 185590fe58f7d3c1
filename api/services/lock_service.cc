#include "api/services/lock_service.h"

#include "api/services/contender.h"
#include "proto/lock.pb.h"

namespace kvorum::api {

LockService::LockService(WaiterQueueState* state)
    : Service(state->services, "v3lockpb.Lock"), state_(*state) {
  Add(StreamMethod{.name = "Lock",
                   .handle = Handler(&LockService::Lock),
                   .shares_state = true,
                   .kind = CallKind::kUnary,
                   .required_role = RequiredRole::kNone});
  Add(StreamMethod{.name = "Unlock",
                   .handle = Handler(&LockService::Unlock),
                   .shares_state = true,
                   .kind = CallKind::kUnary,
                   .required_role = RequiredRole::kNone});
}

Task<grpc::Status> LockService::Lock(StreamCall& call) {
  v3lockpb::LockRequest request;
  grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  WaiterQueue waiters(&call, &state_, request.name());
  Contender contender(&waiters, "mutex: session is expired");
  status = co_await contender.Acquire(request.lease(), std::nullopt);
  if (status.ok()) {
    v3lockpb::LockResponse response;
    *response.mutable_header() = contender.turn_header();
    response.set_key(contender.key());
    status = co_await Respond(call, response);
  }
  co_return co_await contender.Finish(status);
}

Task<grpc::Status> LockService::Unlock(StreamCall& call) {
  v3lockpb::UnlockRequest request;
  const grpc::Status status = co_await ReadRequest(call, &request);
  if (!status.ok()) co_return status;
  WaiterQueue waiters(&call, &state_, "");
  v3lockpb::UnlockResponse response;
  const server::Error error = co_await waiters.Delete(request.key(), response.mutable_header());
  if (error != server::Error::kOk) co_return WaiterQueueStatus(error);
  co_return co_await Respond(call, response);
}

}  // namespace kvorum::api
