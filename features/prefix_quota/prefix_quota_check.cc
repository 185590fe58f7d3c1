#include "features/prefix_quota/prefix_quota_check.h"

#include "api/rpc/await_server.h"
#include "api/wire/errors.h"
#include "base/strings.h"
#include "features/prefix_quota/prefix_quotas.h"
#include "server/auth/permissions.h"

namespace kvorum::prefix_quota {

using server::Error;

bool MayExceedPrefixQuota(server::Server& server,
                          const etcdserverpb::InternalRaftRequest& request) {
  const PrefixQuotas* const quotas = server.prefix_quotas();
  return quotas != nullptr && !quotas->SurelyFits(request);
}

api::Task<Error> CheckPrefixQuotas(server::Server& server, api::EventLoop& loop, TimePoint deadline,
                                   const etcdserverpb::InternalRaftRequest& request,
                                   std::string* detail) {
  // The client may just have freed space through another member.
  Error error = co_await api::WaitLinearizable(server, loop, deadline);
  if (error != Error::kOk) co_return error;
  if (HasRangeDelete(request.txn())) {
    error = co_await api::EnterReadPool(server);
  } else {
    error = co_await api::EnterShortReadPool(server);
  }
  if (error != Error::kOk) co_return error;
  if (SystemClock().Now() >= deadline) co_return Error::kDeadlineExceeded;
  // An unauthorized user must learn nothing about the quota or the sizes of keys.
  const server::AuthInfo user = server::UserOf(request.header());
  const server::Permissions permissions(server.auth(), server.lessor(), user);
  error = request.has_put() ? permissions.MayPut(request.put()) : permissions.MayTxn(request.txn());
  if (error != Error::kOk) co_return error;
  co_return server.prefix_quotas()->Check(request, detail);
}

grpc::Status PrefixQuotaStatus(const std::string& detail) {
  const api::ErrorEntry entry = api::DescribeError(Error::kPrefixQuota);
  return {entry.code, StrCat(entry.text, ": ", detail)};
}

}  // namespace kvorum::prefix_quota
