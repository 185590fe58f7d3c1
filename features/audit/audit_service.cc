#include "features/audit/audit_service.h"

#include "base/strings.h"
#include "features/audit/audit_log.h"
#include "proto/audit.pb.h"

namespace kvorum::audit {

AuditService::AuditService(const api::ServiceContext& context, AuditLog* log)
    : api::Service(context, "kvorumpb.Audit"), log_(log) {
  if (log_ != nullptr) searches_.Start(1);
  Add(api::UnaryMethod{.name = "Search",
                       .handle = Handler(&AuditService::Search),
                       .on_learner = api::OnLearner::kServed,
                       .may_wait_long = true});
}

api::Task<api::Reply> AuditService::Search(api::UnaryCall& call) {
  kvorumpb::AuditSearchRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (request.key().empty() && !request.prefix()) co_return server::Error::kEmptyKey;
  if (request.limit() < 0 || request.min_revision() < 0 || request.max_revision() < 0) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                           "etcdserver: the limit and the revisions must not be negative");
  }
  if (request.since_unix_micros() < 0 || request.until_unix_micros() < 0) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                           "etcdserver: the times must not be negative");
  }
  kvorumpb::AuditSearchResponse response;
  response.set_supports_filters(true);
  interceptors().FillHeader(response.mutable_header());
  if (log_ == nullptr) co_return response;
  server::Error error = co_await api::EnterPool(searches_);
  if (error == server::Error::kOk) error = call.client->reason();
  if (error == server::Error::kOk) error = authenticator().CheckRootNow(call.context);
  if (error != server::Error::kOk) co_return error;
  const Status searched = log_->Search(request, &response);
  if (searched.ok()) co_return response;
  co_return grpc::Status(absl::IsInvalidArgument(searched) ? grpc::StatusCode::INVALID_ARGUMENT
                                                           : grpc::StatusCode::INTERNAL,
                         StrCat("etcdserver: cannot search the audit log: ", searched.message()));
}

}  // namespace kvorum::audit
