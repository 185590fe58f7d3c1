#include "api/rpc/authenticator.h"

#include "api/rpc/await_server.h"
#include "base/go/urls.h"
#include "base/log/log.h"

namespace kvorum::api {

using server::AuthInfo;
using server::Error;

void SetUser(const AuthInfo& user, etcdserverpb::InternalRaftRequest* request) {
  if (user.revision == 0) return;
  request->mutable_header()->set_username(user.username);
  request->mutable_header()->set_auth_revision(user.revision);
}

std::optional<std::string_view> TokenOf(const CallContext& context) {
  for (const std::string_view key : kTokenKeys) {
    if (const auto token = context.Find(key)) return token;
  }
  return std::nullopt;
}

// Trusts kForwardedFor only from the built-in gateway, because other clients could forge it.
std::string Authenticator::HostOf(const CallContext& context) const {
  if (context.client->is_gateway) return std::string(context.Find(kForwardedFor).value_or(""));
  const auto parts = SplitHostPort(context.client->remote_address);
  return parts.ok() ? parts->host : "";
}

AuthInfo Authenticator::CertifiedUser(const CallContext& context) const {
  const tls::PeerIdentity& certificate = context.client->certificate;
  if (!by_certificate_ || !certificate.verified) return {};
  // An external grpc-gateway marks the requests that it proxies. The certificate is then the
  // proxy's, and says nothing about the caller.
  if (context.Find("grpcgateway-accept")) return {};
  return {.username = certificate.common_name, .revision = auth().revision()};
}

AuthInfo Authenticator::IdentifyNow(const CallContext& context) const {
  const std::optional<std::string_view> token = TokenOf(context);
  AuthInfo user = token ? AuthInfo() : CertifiedUser(context);
  if (token) auth().FindToken(*token, &user);
  if (enabled() && !user.username.empty()) context.user = user.username;
  return user;
}

// A new password revokes the user's simple tokens before it increments the revision.
bool Authenticator::Refresh(const CallContext& context, AuthInfo* user) const {
  const AuthInfo current = IdentifyNow(context);
  if (user->revision == 0 && enabled() && !current.username.empty()) {
    *user = current;
    return true;
  }
  if (user->revision == 0 || current.username != user->username) return false;
  if (current.revision <= user->revision) return false;
  user->revision = current.revision;
  return true;
}

bool Authenticator::HasNewPassword(const CallContext& context, const AuthInfo& user) const {
  return user.revision != 0 && TokenOf(context) && auth().PredatesPassword(user) &&
         auth().FindUser(user.username);
}

// A token that another member just issued may come from an entry that is not applied here yet.
Task<Error> Authenticator::Identify(Source call, AuthInfo* user) {
  if (!enabled()) co_return Error::kOk;
  const std::optional<std::string_view> token = TokenOf(call.context);
  if (!token) {
    *user = CertifiedUser(call.context);
    call.context.user = user->username;
    co_return Error::kOk;
  }
  Error error = auth().FindToken(*token, user);
  if (error != Error::kOk && auth().EntryOfToken(*token) != Index(0) && !server_.ReadIndexNow()) {
    error = co_await WaitLinearizable(server_, call.loop, call.deadline);
    if (error == Error::kOk) error = auth().FindToken(*token, user);
  }
  if (error == Error::kOk) call.context.user = user->username;
  if (error == Error::kInvalidAuthToken) {
    LOG_WARN("invalid auth token", {"token-fingerprint", server::TokenFingerprint(*token)});
  }
  co_return error;
}

Task<Error> Authenticator::Admit(Source call, RequiredRole required_role) {
  AuthInfo user;
  const Error error = co_await Identify(call, &user);
  if (error != Error::kOk || required_role == RequiredRole::kNone || !enabled()) co_return error;
  if (required_role == RequiredRole::kRoot) co_return auth().MayAdminister(user);
  co_return user.revision == 0 ? Error::kUserEmpty : Error::kOk;
}

Task<Error> Authenticator::AttachUser(Source call, etcdserverpb::InternalRaftRequest* request) {
  AuthInfo user;
  const Error error = co_await Identify(call, &user);
  if (error == Error::kOk) SetUser(user, request);
  co_return error;
}

}  // namespace kvorum::api
