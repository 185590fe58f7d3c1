#include "features/usage/usage_service.h"

#include <algorithm>
#include <utility>

#include "api/rpc/admission.h"
#include "base/strings.h"
#include "features/usage/measure_usage.h"
#include "mvcc/prefix_end.h"
#include "mvcc/usage/usage_report.h"
#include "proto/usage.pb.h"

namespace kvorum::usage {

using server::Error;

namespace {

// Returns the size of a response in which every name has the maximum length.
mvcc::RangeSize MaxUsageResponse(const kvorumpb::UsageRequest& request,
                                 const prefix_quota::Options& quotas) {
  const int64_t rows = 1 + request.limit() + 2 * request.top_keys() + std::ssize(quotas.exact) +
                       int64_t{kMaxChildQuotas};
  return {.rows = rows, .bytes = rows * int64_t{mvcc::kMaxUsageNameBytes}};
}

}  // namespace

UsageService::UsageService(const api::ServiceContext& context, const server::StoreSlot& store,
                           const prefix_quota::Options& quotas)
    : api::Service(context, "kvorumpb.Usage"), store_(store), quotas_(quotas) {
  Add(api::UnaryMethod{.name = "Measure",
                       .handle = Handler(&UsageService::Measure),
                       .on_learner = api::OnLearner::kHandlerDecides,
                       .may_wait_long = true,
                       .required_role = api::RequiredRole::kNone});
}

api::Task<api::Reply> UsageService::Measure(api::UnaryCall& call) {
  kvorumpb::UsageRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (const Status valid = mvcc::NormalizeUsageRequest(&request); !valid.ok()) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                           StrCat("etcdserver: ", valid.message()));
  }
  server::AuthInfo user;
  Error error = co_await Authorize(call, request, &user);
  if (error != Error::kOk) co_return error;

  api::Admission admission(&server(), &budgets(), &call);
  const api::Admission::Measure measure = [&](int64_t) {
    return MaxUsageResponse(request, quotas_);
  };
  error = co_await admission.Reserve(measure, api::Admission::Encoding::kMessage);
  kvorumpb::UsageResponse response;
  if (error == Error::kOk) error = co_await ScanInTurn(call, user, request, &response);
  if (error != Error::kOk) co_return error;

  auto& quotas = *response.mutable_quotas();
  const auto unreadable = [&](const kvorumpb::QuotaUsage& quota) {
    return MayReadPrefix(call, &user, quota.prefix()) != Error::kOk;
  };
  quotas.erase(std::remove_if(quotas.begin(), quotas.end(), unreadable), quotas.end());
  // The permission may have been revoked, or authentication enabled, while the request waited.
  error = MayReadPrefix(call, &user, request.prefix());
  if (error != Error::kOk) co_return error;
  interceptors().FillHeader(response.mutable_header());
  api::Reply reply = response;
  reply.bytes = admission.reservation().Attach(std::move(reply.bytes));
  reply.charged = true;
  co_return reply;
}

// As for a range read, the read index precedes the permission check.
api::Task<Error> UsageService::Authorize(api::UnaryCall& call,
                                         const kvorumpb::UsageRequest& request,
                                         server::AuthInfo* user) {
  Error error = Error::kOk;
  if (!request.serializable()) {
    if (server().is_learner()) co_return Error::kNotSupportedForLearner;
    error = co_await api::WaitLinearizable(server(), call.loop(), call.deadline());
  }
  if (error != Error::kOk || !authenticator().enabled()) co_return error;
  error = co_await authenticator().Identify(call, user);
  if (error != Error::kOk) co_return error;
  co_return MayReadPrefix(call, user, request.prefix());
}

api::Task<Error> UsageService::ScanInTurn(api::UnaryCall& call, const server::AuthInfo& user,
                                          const kvorumpb::UsageRequest& request,
                                          kvorumpb::UsageResponse* response) {
  std::string client = user.username.empty() ? authenticator().HostOf(call.context) : user.username;
  api::KeyedLock::Guard client_turn(client_turns_, std::move(client), call.loop());
  co_await client_turn.Lock();
  api::KeyedLock::Guard scan_turn(scan_turn_, "", call.loop());
  co_await scan_turn.Lock();
  const Error error = co_await api::EnterReadPool(server());
  if (error != Error::kOk) co_return error;
  const auto interrupted = [&call] { return call.client->reason(); };
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) co_return Error::kRebuilding;
  co_return MeasureStoreUsage(*store, quotas_, request, interrupted, response);
}

Error UsageService::MayReadPrefix(const api::UnaryCall& call, server::AuthInfo* user,
                                  const std::string& prefix) const {
  const std::string first = prefix.empty() ? std::string(1, '\0') : prefix;
  const auto check = [&] { return server().auth().MayRead(*user, first, mvcc::PrefixEnd(prefix)); };
  return authenticator().Authorize(call.context, user, check);
}

}  // namespace kvorum::usage
