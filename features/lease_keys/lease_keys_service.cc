#include "features/lease_keys/lease_keys_service.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/rpc/admission.h"
#include "base/strings.h"
#include "proto/lease_keys.pb.h"
#include "server/lease/lessor.h"

namespace kvorum::lease_keys {

using server::Error;

namespace {

constexpr int64_t kDefaultLeaseKeysLimit = 100;
constexpr int64_t kMaxLeaseKeysLimit = 500;
// The keys of a page have at most this size, unless the page has only one key.
constexpr int64_t kLeaseKeysPageBytes = 256 << 10;

// Sets `keys` and `more` of `page`.
void FillLeaseKeysPage(const server::Lessor& lessor, const kvorumpb::LeaseKeysRequest& request,
                       kvorumpb::LeaseKeysResponse* page) {
  const int64_t limit = request.limit() == 0 ? kDefaultLeaseKeysLimit : request.limit();
  int64_t bytes = 0;
  // No key is empty, so this is the first possible key even if `after` is empty.
  server::KeyCursor cursor{.next = request.after() + '\0'};
  while (!cursor.done) {
    std::vector<std::string> keys;
    lessor.NextKeys(LeaseId(request.id()), &cursor, &keys);
    for (std::string& key : keys) {
      bytes += std::ssize(key);
      if (page->keys_size() == limit || (page->keys_size() > 0 && bytes > kLeaseKeysPageBytes)) {
        page->set_more(true);
        return;
      }
      page->add_keys(std::move(key));
    }
  }
}

// Checks the keys that are returned, because some may have been attached after the lease's check.
Error MayReadLeaseKeysPage(const server::AuthStore& auth, const server::AuthInfo& user,
                           const kvorumpb::LeaseKeysResponse& page) {
  if (auth.MayAdminister(user) == Error::kOk) return Error::kOk;
  for (const std::string& key : page.keys()) {
    if (const Error error = auth.MayRead(user, key, {}); error != Error::kOk) return error;
  }
  return Error::kOk;
}

// Measures a page as one record, which makes it a short read.
std::optional<mvcc::RangeSize> MeasureLeaseKeysPage(int64_t /*max_keys*/) {
  return mvcc::RangeSize{.rows = 1, .bytes = kLeaseKeysPageBytes};
}

}  // namespace

LeaseKeysService::LeaseKeysService(const api::ServiceContext& context)
    : api::Service(context, "kvorumpb.Leases"), access_(context) {
  Add(api::UnaryMethod{.name = "Keys",
                       .handle = Handler(&LeaseKeysService::Keys),
                       .required_role = api::RequiredRole::kUsers});
}

api::Task<api::Reply> LeaseKeysService::Keys(api::UnaryCall& call) {
  kvorumpb::LeaseKeysRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (request.limit() < 0 || request.limit() > kMaxLeaseKeysLimit) {
    co_return grpc::Status(
        grpc::StatusCode::INVALID_ARGUMENT,
        StrCat("etcdserver: the limit must be between 0 and ", kMaxLeaseKeysLimit));
  }
  const LeaseId lease(request.id());
  server::AuthInfo user = authenticator().IdentifyNow(call.context);
  Error error = co_await Authorize(call, user, lease);
  if (error != Error::kOk) co_return error;

  api::Admission admission(&server(), &budgets(), &call);
  const api::Admission::Measure measure = MeasureLeaseKeysPage;
  error = co_await admission.Admit(measure, api::Admission::Encoding::kMessage);
  if (error != Error::kOk) co_return error;
  kvorumpb::LeaseKeysResponse response;
  interceptors().FillHeader(response.mutable_header());
  FillLeaseKeysPage(server().lessor(), request, &response);
  const auto check = [&] { return MayReadLeaseKeysPage(server().auth(), user, response); };
  error = authenticator().Authorize(call.context, &user, check);
  if (error != Error::kOk) co_return error;
  // The lookup comes last, so that a revocation during the read cannot look like the last page.
  const std::optional<server::LeaseInfo> info = server().lessor().Find(lease, /*with_keys=*/false);
  if (!info) co_return Error::kLeaseNotFound;
  response.set_count(static_cast<int64_t>(info->key_count));

  api::Reply reply = response;
  reply.bytes = admission.reservation().Attach(std::move(reply.bytes));
  reply.charged = true;
  co_return reply;
}

api::Task<Error> LeaseKeysService::Authorize(api::UnaryCall& call, const server::AuthInfo& user,
                                             LeaseId lease) {
  call.observed.lease = lease.value();
  if (server().auth().MayAdminister(user) == Error::kOk) co_return Error::kOk;
  const Error entered = co_await api::EnterReadPool(server());
  if (entered != Error::kOk) co_return entered;
  co_return co_await access_.AdmitRead(call, std::span(&lease, 1));
}

}  // namespace kvorum::lease_keys
