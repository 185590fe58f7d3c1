#include "features/prefix_quota/prefix_quota_check.h"

#include "api/rpc/await_server.h"
#include "base/strings.h"
#include "server/auth/permissions.h"

namespace kvorum::prefix_quota {

using server::Error;

api::Task<Error> PrefixQuotaCheck::Check(api::EventLoop& loop, TimePoint deadline,
                                         const etcdserverpb::InternalRaftRequest& request,
                                         grpc::Status* refusal) {
  // The client may just have freed space through another member.
  Error error = co_await api::WaitLinearizable(server_, loop, deadline);
  if (error != Error::kOk) co_return error;
  if (HasRangeDelete(request.txn())) {
    error = co_await api::EnterReadPool(server_);
  } else {
    error = co_await api::EnterShortReadPool(server_);
  }
  if (error != Error::kOk) co_return error;
  if (SystemClock().Now() >= deadline) co_return Error::kDeadlineExceeded;
  // An unauthorized user must learn nothing about the quota or the sizes of keys.
  const server::AuthInfo user = server::UserOf(request.header());
  const server::Permissions permissions(server_.auth(), server_.lessor(), user);
  error = request.has_put() ? permissions.MayPut(request.put()) : permissions.MayTxn(request.txn());
  if (error != Error::kOk) co_return error;
  std::string detail;
  error = quotas_.Check(request, &detail);
  if (error == Error::kRefused) {
    *refusal = {grpc::StatusCode::RESOURCE_EXHAUSTED,
                StrCat("etcdserver: prefix quota exceeded: ", detail)};
  }
  co_return error;
}

}  // namespace kvorum::prefix_quota
