#include "api/services/auth_service.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/log/log.h"
#include "base/threads/cpu_budget.h"
#include "server/apply/etcd_differences.h"
#include "server/auth/ineffective_grant.h"
#include "server/auth/password.h"
#include "server/conditions.h"

namespace kvorum::api {

using etcdserverpb::InternalRaftRequest;
using server::AuthInfo;
using server::Error;

namespace {

// Returns a valid bcrypt hash that matches no password.
std::string DummyPasswordHash(int cost) {
  return StrCat("$2a$", cost < 10 ? "0" : "", cost, "$", std::string(53, '.'));
}

grpc::Status Rejection(server::EtcdDifference difference) {
  const bool by_state = difference == server::EtcdDifference::kPermissionOrder;
  return grpc::Status(
      by_state ? grpc::StatusCode::FAILED_PRECONDITION : grpc::StatusCode::INVALID_ARGUMENT,
      StrCat("etcdserver: ", server::Explain(difference)));
}

// Returns kOk while the client still waits for the response.
Error AbandonmentOf(UnaryCall& call) {
  if (SystemClock().Now() >= call.deadline()) return Error::kDeadlineExceeded;
  return call.client->reason();
}

constexpr char kIneffectiveGrant[] =
    "etcdserver: this grant would not replace the role's permission for the same range, because "
    "several permissions begin at that key; revoke the permission for this range, then grant it "
    "again";

// A user without the root role is denied when the entry is applied, and learns nothing here.
bool WouldKeepAccess(const InternalRaftRequest& request, const server::AuthStore& auth) {
  if (!request.auth_role_grant_permission().has_perm() ||
      auth.MayAdminister(server::UserOf(request.header())) != Error::kOk) {
    return false;
  }
  const std::optional<authpb::Role> role =
      auth.FindRole(request.auth_role_grant_permission().name());
  return role && server::IsIneffectiveGrant(*role, request.auth_role_grant_permission().perm());
}

bool IsAlreadyGranted(const etcdserverpb::AuthRoleGrantPermissionRequest& grant,
                      const server::AuthStore& auth) {
  const std::optional<authpb::Role> role = auth.FindRole(grant.name());
  return role && std::ranges::any_of(role->keypermission(), [&](const authpb::Permission& held) {
           return held.key() == grant.perm().key() &&
                  held.range_end() == grant.perm().range_end() &&
                  held.permtype() == grant.perm().permtype();
         });
}

}  // namespace

AuthService::AuthService(const ServiceContext& context)
    : Service(context, "etcdserverpb.Auth"), limiter_(&SystemClock()) {
  constexpr size_t kMaxPasswordThreads = 16;
  passwords_.Start(std::min(CpuBudget(), kMaxPasswordThreads));
  guesses_.Start(1);
  Add(UnaryMethod{.name = "Authenticate",
                  .handle = Handler(&AuthService::Authenticate),
                  .may_wait_long = true,
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "AuthStatus",
                  .handle = Handler(&AuthService::AuthStatus),
                  .required_role = RequiredRole::kNone});
  // These handlers authorize the caller themselves, after their read index.
  Add(UnaryMethod{.name = "UserGet",
                  .handle = Handler(&AuthService::UserGet),
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "UserList",
                  .handle = Handler(&AuthService::UserList),
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "RoleGet",
                  .handle = Handler(&AuthService::RoleGet),
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "RoleList",
                  .handle = Handler(&AuthService::RoleList),
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "UserAdd", .handle = Handler(&AuthService::UserAdd)});
  Add(UnaryMethod{.name = "UserChangePassword",
                  .handle = Handler(&AuthService::UserChangePassword)});

  using Log = InternalRaftRequest;
  AddChange<etcdserverpb::AuthEnableResponse>("AuthEnable", &Log::mutable_auth_enable);
  AddChange<etcdserverpb::AuthDisableResponse>("AuthDisable", &Log::mutable_auth_disable);
  AddChange<etcdserverpb::AuthUserDeleteResponse>("UserDelete", &Log::mutable_auth_user_delete);
  AddChange<etcdserverpb::AuthUserGrantRoleResponse>("UserGrantRole",
                                                     &Log::mutable_auth_user_grant_role);
  AddChange<etcdserverpb::AuthUserRevokeRoleResponse>("UserRevokeRole",
                                                      &Log::mutable_auth_user_revoke_role);
  AddChange<etcdserverpb::AuthRoleAddResponse>("RoleAdd", &Log::mutable_auth_role_add);
  AddChange<etcdserverpb::AuthRoleDeleteResponse>("RoleDelete", &Log::mutable_auth_role_delete);
  Add(UnaryMethod{.name = "RoleGrantPermission",
                  .handle = Handler(&AuthService::RoleGrantPermission)});
  Add(UnaryMethod{.name = "RoleRevokePermission",
                  .handle = Handler(&AuthService::RoleRevokePermission)});
}

// ---- Logins -------------------------------------------------------------------------------------

namespace {

// A member that has lost a directory may have no quorum, but the operator must be able to log in
// and save a snapshot. It therefore checks the password and issues the token by itself. So does a
// quarantined member, which refuses the read and the write of an ordinary login.
bool LogsInLocally(const server::Server& member) {
  if (IsQuarantine(member.SheddingReason())) return true;
  return std::ranges::any_of(member.conditions().Active(), [](const server::Condition& condition) {
    return condition.type == server::ConditionType::kDirectoryLost;
  });
}

}  // namespace

// Verifies the password again if the auth revision changed during the check.
Task<Reply> AuthService::Authenticate(UnaryCall& call) {
  etcdserverpb::AuthenticateRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (!LogsInLocally(server())) {
    const Error current = co_await WaitLinearizable(server(), call.loop(), call.deadline());
    if (current != Error::kOk) co_return current;
  }
  for (;;) {
    AuthInfo user{.username = request.name()};
    const Error error = co_await CheckPassword(call, request, &user);
    if (error != Error::kOk) co_return error;
    if (const Error gone = AbandonmentOf(call); gone != Error::kOk) co_return gone;
    Reply reply = co_await GiveToken(call, user);
    const server::AuthStore& auth = server().auth();
    if (!reply.status.ok() || user.revision == auth.revision()) co_return reply;
    // A simple token has no revision, so a series of unrelated changes need not delay its login.
    if (auth.tokens().is_replicated() && !auth.PredatesPassword(user)) co_return reply;
    LOG_INFO("revision when password checked became stale; retrying");
  }
}

// Throttling is rechecked after each wait. A burst of guesses thereby leaves the shared pool after
// its first failures, and a burst of valid logins returns to it after the first success.
Task<Error> AuthService::AwaitHashTurn(UnaryCall& call, const std::string& user,
                                       const std::string& host,
                                       std::optional<KeyedLock::Guard>* turn) {
  if (!limiter_.IsThrottled(user, host)) {
    const Error entered = co_await EnterPool(passwords_);
    if (entered != Error::kOk || !limiter_.IsThrottled(user, host)) co_return entered;
  }
  co_await Sleep(call.loop(), limiter_.DelayOf(user, host));
  if (const Error gone = AbandonmentOf(call); gone != Error::kOk) co_return gone;
  KeyedLock::Guard& guard = turn->emplace(guess_lock_, StrCat(host, " ", user), call.loop());
  if (!guard.TryLock()) {
    const bool admitted = ++queued_guesses_ <= WorkerPool::kQueueLength;
    if (admitted) co_await guard.Lock();
    --queued_guesses_;
    if (!admitted) co_return Error::kTooManyRequests;
  }
  if (const Error gone = AbandonmentOf(call); gone != Error::kOk) co_return gone;
  if (limiter_.IsThrottled(user, host)) co_return co_await EnterPool(guesses_);
  turn->reset();
  co_return co_await EnterPool(passwords_);
}

Task<Error> AuthService::CheckPassword(UnaryCall& call,
                                       const etcdserverpb::AuthenticateRequest& request,
                                       AuthInfo* user) {
  if (!authenticator().enabled()) co_return Error::kAuthNotEnabled;
  const std::string host = authenticator().HostOf(call.context);
  std::optional<KeyedLock::Guard> turn;
  const Error entered = co_await AwaitHashTurn(call, request.name(), host, &turn);
  if (entered != Error::kOk) co_return entered;
  if (const Error gone = AbandonmentOf(call); gone != Error::kOk) co_return gone;
  user->revision = server().auth().revision();
  const std::optional<authpb::User> known = server().auth().FindUser(request.name());
  Error error = Error::kAuthFailed;
  if (known && known->options().no_password()) {
    error = Error::kNoPasswordUser;
  } else {
    const std::string hash =
        known ? known->password() : DummyPasswordHash(server().config().bcrypt_cost);
    if (limiter_.Verify(request.name(), request.password(), hash)) {
      limiter_.OnSuccess(request.name(), host);
      co_return Error::kOk;
    }
    limiter_.OnFailure(request.name(), host);
  }
  LOG_WARN("invalid authentication was requested", {"user", request.name()},
           {"error", ToStatus(error).error_message()});
  co_return error;
}

// A JWT is signed here. A simple token is created by every member when it applies the login.
Task<Reply> AuthService::GiveToken(UnaryCall& call, const AuthInfo& user) {
  server::TokenProvider& tokens = server().auth().tokens();
  if (tokens.is_replicated() && !LogsInLocally(server())) {
    auto request = std::make_unique<InternalRaftRequest>();
    request->mutable_authenticate()->set_name(user.username);
    request->mutable_authenticate()->set_simple_token(tokens.NewPrefix());
    co_return co_await api::Propose(server(), interceptors(), call, std::move(request));
  }
  auto response = NewResponse<etcdserverpb::AuthenticateResponse>();
  // A local simple token names the first entry, so that no member waits for it.
  const Error error = tokens.Assign(user, tokens.NewPrefix(), Index(1), response.mutable_token());
  if (error != Error::kOk) co_return error;
  co_return response;
}

// ---- Changes ------------------------------------------------------------------------------------

template <typename Response>
Response AuthService::NewResponse() const {
  Response response;
  interceptors().FillHeader(response.mutable_header());
  return response;
}

template <typename Response>
Task<Reply> AuthService::Log(UnaryCall& call, RaftRequest request) {
  // The entry is applied even if its token was revoked, so a lagging member must catch up first.
  // A grant is checked against its role, which a request to another member may just have changed.
  if (authenticator().enabled() || request->has_auth_role_grant_permission()) {
    const Error current = co_await WaitLinearizable(server(), call.loop(), call.deadline());
    if (current != Error::kOk) co_return current;
  }
  const Error known = co_await authenticator().AttachUser(call, request.get());
  if (known != Error::kOk) co_return known;
  if (WouldKeepAccess(*request, server().auth())) {
    co_return grpc::Status(grpc::StatusCode::FAILED_PRECONDITION, kIneffectiveGrant);
  }
  server::Normalize(request.get());
  const server::EtcdDifference difference =
      server::FindEtcdDifference(*request, server().auth(), server().lessor());
  // Such a grant would only add a duplicate, so it succeeds without an entry.
  if (difference == server::EtcdDifference::kPermissionOrder &&
      IsAlreadyGranted(request->auth_role_grant_permission(), server().auth())) {
    co_return NewResponse<Response>();
  }
  if (difference != server::EtcdDifference::kNone) co_return Rejection(difference);
  const Error applied = co_await ProposeUnchecked(server(), call, std::move(request));
  if (applied != Error::kOk) co_return applied;
  co_return NewResponse<Response>();
}

template <typename Response, typename Request>
void AuthService::AddChange(const char* name, Request* (InternalRaftRequest::*field)()) {
  Add(UnaryMethod{
      .name = name,
      .handle = [this, field](UnaryCall& call) { return Change<Response>(call, field); },
      .required_role = RequiredRole::kRoot});
}

template <typename Response, typename Request>
Task<Reply> AuthService::Change(UnaryCall& call, Request* (InternalRaftRequest::*field)()) {
  auto request = std::make_unique<InternalRaftRequest>();
  const grpc::Status parsed = call.Parse((request.get()->*field)());
  if (!parsed.ok()) co_return parsed;
  co_return co_await Log<Response>(call, std::move(request));
}

Task<grpc::Status> AuthService::HidePassword(std::string* password, std::string* hash) {
  const Error entered = co_await EnterPool(passwords_);
  if (entered != Error::kOk) co_return ToStatus(entered);
  const StatusOr<std::string> made = server::HashPassword(*password, server().config().bcrypt_cost);
  if (!made.ok()) {
    co_return grpc::Status(grpc::StatusCode::UNKNOWN, std::string(made.status().message()));
  }
  password->clear();
  *hash = absl::Base64Escape(*made);
  co_return grpc::Status::OK;
}

Task<Reply> AuthService::UserAdd(UnaryCall& call) {
  auto request = std::make_unique<InternalRaftRequest>();
  etcdserverpb::AuthUserAddRequest& user = *request->mutable_auth_user_add();
  const grpc::Status parsed = call.Parse(&user);
  if (!parsed.ok()) co_return parsed;
  if (!user.options().no_password()) {
    const grpc::Status hidden =
        co_await HidePassword(user.mutable_password(), user.mutable_hashedpassword());
    if (!hidden.ok()) co_return hidden;
  }
  co_return co_await Log<etcdserverpb::AuthUserAddResponse>(call, std::move(request));
}

// An empty password is not hashed, so nobody can log in with it.
Task<Reply> AuthService::UserChangePassword(UnaryCall& call) {
  auto request = std::make_unique<InternalRaftRequest>();
  auto& user = *request->mutable_auth_user_change_password();
  const grpc::Status parsed = call.Parse(&user);
  if (!parsed.ok()) co_return parsed;
  if (!user.password().empty()) {
    const grpc::Status hidden =
        co_await HidePassword(user.mutable_password(), user.mutable_hashedpassword());
    if (!hidden.ok()) co_return hidden;
  }
  co_return co_await Log<etcdserverpb::AuthUserChangePasswordResponse>(call, std::move(request));
}

Task<Reply> AuthService::RoleGrantPermission(UnaryCall& call) {
  auto request = std::make_unique<InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_auth_role_grant_permission());
  if (!parsed.ok()) co_return parsed;
  KeyedLock::Guard guard(role_lock_, request->auth_role_grant_permission().name(), call.loop());
  co_await guard.Lock();
  co_return co_await Log<etcdserverpb::AuthRoleGrantPermissionResponse>(call, std::move(request));
}

Task<Reply> AuthService::RoleRevokePermission(UnaryCall& call) {
  auto request = std::make_unique<InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_auth_role_revoke_permission());
  if (!parsed.ok()) co_return parsed;
  KeyedLock::Guard guard(role_lock_, request->auth_role_revoke_permission().role(), call.loop());
  co_await guard.Lock();
  co_return co_await Log<etcdserverpb::AuthRoleRevokePermissionResponse>(call, std::move(request));
}

// ---- Queries ------------------------------------------------------------------------------------

Task<grpc::Status> AuthService::Begin(UnaryCall& call, google::protobuf::MessageLite* request,
                                      AuthInfo* user) {
  const grpc::Status parsed = call.Parse(request);
  if (!parsed.ok()) co_return parsed;
  Error error = co_await WaitLinearizable(server(), call.loop(), call.deadline());
  if (error == Error::kOk) error = co_await authenticator().Identify(call, user);
  co_return ToStatus(error);
}

Task<Reply> AuthService::AuthStatus(UnaryCall& call) {
  etcdserverpb::AuthStatusRequest request;
  AuthInfo user;
  const grpc::Status begun = co_await Begin(call, &request, &user);
  if (!begun.ok()) co_return begun;
  auto response = NewResponse<etcdserverpb::AuthStatusResponse>();
  response.set_enabled(server().auth().enabled());
  response.set_authrevision(server().auth().revision());
  co_return response;
}

Task<Reply> AuthService::UserList(UnaryCall& call) {
  etcdserverpb::AuthUserListRequest request;
  AuthInfo user;
  const grpc::Status begun = co_await Begin(call, &request, &user);
  if (!begun.ok()) co_return begun;
  const Error denied = server().auth().MayAdminister(user);
  if (denied != Error::kOk) co_return denied;
  auto response = NewResponse<etcdserverpb::AuthUserListResponse>();
  for (const std::string& name : server().auth().Users()) response.add_users(name);
  co_return response;
}

// A user without the root role may query only itself.
Task<Reply> AuthService::UserGet(UnaryCall& call) {
  etcdserverpb::AuthUserGetRequest request;
  AuthInfo user;
  const grpc::Status begun = co_await Begin(call, &request, &user);
  if (!begun.ok()) co_return begun;
  const Error denied = server().auth().MayAdminister(user);
  if (denied != Error::kOk && request.name() != user.username) co_return denied;
  const std::optional<authpb::User> found = server().auth().FindUser(request.name());
  if (!found) co_return Error::kUserNotFound;
  auto response = NewResponse<etcdserverpb::AuthUserGetResponse>();
  *response.mutable_roles() = found->roles();
  co_return response;
}

Task<Reply> AuthService::RoleList(UnaryCall& call) {
  etcdserverpb::AuthRoleListRequest request;
  AuthInfo user;
  const grpc::Status begun = co_await Begin(call, &request, &user);
  if (!begun.ok()) co_return begun;
  const Error denied = server().auth().MayAdminister(user);
  if (denied != Error::kOk) co_return denied;
  auto response = NewResponse<etcdserverpb::AuthRoleListResponse>();
  for (const std::string& name : server().auth().Roles()) response.add_roles(name);
  co_return response;
}

// A user may query its own roles. The root role stores no permissions and is reported as having
// all.
Task<Reply> AuthService::RoleGet(UnaryCall& call) {
  etcdserverpb::AuthRoleGetRequest request;
  AuthInfo user;
  const grpc::Status begun = co_await Begin(call, &request, &user);
  if (!begun.ok()) co_return begun;
  const Error denied = server().auth().MayAdminister(user);
  if (denied != Error::kOk && !server().auth().HasRole(user.username, request.role())) {
    co_return denied;
  }
  const std::optional<authpb::Role> role = server().auth().FindRole(request.role());
  if (!role) co_return Error::kRoleNotFound;
  auto response = NewResponse<etcdserverpb::AuthRoleGetResponse>();
  if (request.role() == server::kRootName) {
    authpb::Permission* const all = response.add_perm();
    all->set_permtype(authpb::Permission::READWRITE);
    all->set_range_end(std::string(1, '\0'));
  } else {
    *response.mutable_perm() = role->keypermission();
  }
  co_return response;
}

}  // namespace kvorum::api
