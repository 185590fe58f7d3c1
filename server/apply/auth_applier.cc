#include "server/apply/auth_applier.h"

#include <string>
#include <utility>

#include "server/apply/etcd_differences.h"
#include "server/auth/permissions.h"
#include "server/fatal.h"

namespace kvorum::server {
namespace {

using etcdserverpb::InternalRaftRequest;

Error Change(const InternalRaftRequest& request, AuthStore& auth, mvcc::Batch& rows) {
  if (const Error error = auth.MayAdminister(UserOf(request.header())); error != Error::kOk) {
    return error;
  }
  if (request.has_auth_enable()) return auth.Enable(rows);
  if (request.has_auth_disable()) {
    auth.Disable(rows);
    return Error::kOk;
  }
  if (request.has_auth_user_add()) return auth.AddUser(request.auth_user_add(), rows);
  if (request.has_auth_user_delete()) return auth.DeleteUser(request.auth_user_delete(), rows);
  if (request.has_auth_user_change_password()) {
    return auth.ChangePassword(request.auth_user_change_password(), rows);
  }
  if (request.has_auth_user_grant_role()) {
    return auth.GrantRole(request.auth_user_grant_role(), rows);
  }
  if (request.has_auth_user_revoke_role()) {
    return auth.RevokeRole(request.auth_user_revoke_role(), rows);
  }
  if (request.has_auth_role_add()) return auth.AddRole(request.auth_role_add(), rows);
  if (request.has_auth_role_delete()) return auth.DeleteRole(request.auth_role_delete(), rows);
  if (request.has_auth_role_grant_permission()) {
    return auth.GrantPermission(request.auth_role_grant_permission(), rows);
  }
  if (request.has_auth_role_revoke_permission()) {
    return auth.RevokePermission(request.auth_role_revoke_permission(), rows);
  }
  Fatal("the entry is not an auth request", {{"kind", FieldNameOf(request)}});
}

}  // namespace

Error CheckPermissions(const InternalRaftRequest& request, RequestKind kind,
                       const Permissions& user) {
  switch (kind) {
    case RequestKind::kPut:
      return user.MayPut(request.put());
    case RequestKind::kDeleteRange:
      return user.MayDelete(request.delete_range());
    case RequestKind::kTxn:
      return user.MayTxn(request.txn());
    case RequestKind::kLeaseRevoke:
      return user.MayWriteKeysOf(LeaseId(request.lease_revoke().id()));
    default:
      return Error::kOk;
  }
}

ApplyResult AuthApplier::LogIn(const etcdserverpb::InternalAuthenticateRequest& request,
                               Index index) {
  etcdserverpb::AuthenticateResponse response;
  const Error error = auth_.Authenticate(request, index, response.mutable_token());
  if (error != Error::kOk) return {.error = error};
  return {.response = std::move(response)};
}

ApplyResult AuthApplier::Apply(const InternalRaftRequest& request, const ApplyContext& context) {
  const EtcdDifference difference = FindEtcdDifference(request, auth_, lessor_);
  if (difference == EtcdDifference::kNone) return CheckAndApply(request, context);
  const auto revisions = [this] { return std::pair(store_->current_revision(), auth_.revision()); };
  const auto before = revisions();
  // Every kvorum release permits this txn, although the permission check gives etcd's result.
  ApplyResult result = difference == EtcdDifference::kReversedRange
                           ? next_.Apply(request, context)
                           : CheckAndApply(request, context);
  if (revisions() == before) return result;
  ReportDivergentEntries({.index = context.index,
                          .request = FieldNameOf(request),
                          .subject = SubjectOfDifference(request),
                          .reason = std::string(Explain(difference))});
  if (on_etcd_difference_) on_etcd_difference_();
  return result;
}

ApplyResult AuthApplier::CheckAndApply(const InternalRaftRequest& request,
                                       const ApplyContext& context) {
  if (context.kind == RequestKind::kAuthChange) {
    return {.error = Change(request, auth_, store_->backend().batch())};
  }
  if (context.kind == RequestKind::kAuthenticate) {
    return LogIn(request.authenticate(), context.index);
  }
  if (auth_.enabled()) {
    const AuthInfo user = UserOf(request.header());
    const Error refused =
        CheckPermissions(request, context.kind, Permissions(auth_, lessor_, user));
    if (refused != Error::kOk) return {.error = refused};
  }
  return next_.Apply(request, context);
}

}  // namespace kvorum::server
