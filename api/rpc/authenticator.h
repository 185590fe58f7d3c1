#pragma once
// Authenticator identifies the user of an RPC and checks that user's permissions.
//
// While authentication is enabled, an RPC carries a login token in the metadata `token` or
// `authorization`. If client certificates are required, an RPC without a token runs as the
// certificate's CommonName. That does not apply to gateway requests, which carry no certificate.
//
// A read is authorized after its read index, because permissions may have changed by then, and is
// checked again when it finishes (Recheck). A write carries its user in the Raft entry (AttachUser)
// and is authorized when it is applied. Any other RPC checks its permission after its last wait,
// because a client can prolong most waits. A stream that outlasts its token keeps its user, and is
// checked again after each auth change (StreamCall::on_users_changed).
//
// Every auth change outdates the identified users. The user of a simple token or a certificate is
// then identified again (Refresh), and the check or the proposal is repeated. A JWT cannot be
// refreshed, because its old revision is its revocation. An RPC that began just before
// authentication was enabled has no user yet, and gets that of its certificate in the same way.
//
// Thread-safe. Follows etcd server/etcdserver/server.go AuthInfoFromCtx,
// server/etcdserver/api/v3rpc/auth.go, server/etcdserver/v3_server.go doSerialize.

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/transport/call_context.h"
#include "base/clock.h"
#include "proto/raft_internal.pb.h"
#include "server/auth/auth_store.h"
#include "server/server.h"

namespace kvorum::api {

// The role that a method requires while authentication is enabled, checked before its request is
// parsed.
enum class RequiredRole {
  kNone,   // No requirement, or the handler checks for itself.
  kUsers,  // Any authenticated user.
  kRoot,
};

// The metadata key under which the gateway passes its client's host.
inline constexpr char kForwardedFor[] = "x-forwarded-for";

// Metadata keys for the token, in order of precedence. etcd clients send the first, HTTP clients
// the second.
inline constexpr std::string_view kTokenKeys[] = {"token", "authorization"};

// Returns true for the errors that a refreshed user may avoid.
inline bool NeedsRefresh(server::Error error) {
  return error == server::Error::kAuthOldRevision || error == server::Error::kUserEmpty;
}

// Records `user` in the header of `request`, unless it is empty.
void SetUser(const server::AuthInfo& user, etcdserverpb::InternalRaftRequest* request);

// Returns the RPC's token as it was sent, or nullopt if there is none.
std::optional<std::string_view> TokenOf(const CallContext& context);

class Authenticator {
 public:
  // How often one check or proposal is repeated. Each repetition follows another auth change.
  static constexpr int kMaxRefreshes = 50;

  // `server` must outlive this object. If `by_certificate` is set, a client certificate can
  // identify the user.
  Authenticator(server::Server* server, bool by_certificate)
      : server_(*server), by_certificate_(by_certificate) {}

  bool enabled() const { return auth().enabled(); }

  // Sets `*user`, which stays empty if the RPC names no user or authentication is disabled. Returns
  // kInvalidAuthToken for an invalid token. `Call` is a UnaryCall or a StreamCall, and a StreamCall
  // resumes on its own thread.
  template <typename Call>
  Task<server::Error> Identify(Call& call, server::AuthInfo* user) {
    return Identify({call.context, call.loop(), call.deadline()}, user);
  }
  // Like Identify, without waiting for Raft. Returns an empty user if the token is unknown here.
  server::AuthInfo IdentifyNow(const CallContext& context) const;
  // Calls Identify, then fails with an error such as kUserEmpty or kPermissionDenied if the user
  // does not belong to `required_role`.
  template <typename Call>
  Task<server::Error> Admit(Call& call, RequiredRole required_role) {
    return Admit({call.context, call.loop(), call.deadline()}, required_role);
  }
  // Identifies the user and records it in the header of `request`.
  template <typename Call>
  Task<server::Error> AttachUser(Call& call, etcdserverpb::InternalRaftRequest* request) {
    return AttachUser({call.context, call.loop(), call.deadline()}, request);
  }

  // Returns the client's host, also for gateway requests. All Unix socket clients share one value.
  std::string HostOf(const CallContext& context) const;

  // Returns true if users or roles have changed since `user` was identified.
  bool IsStale(const server::AuthInfo& user) const {
    return user.revision != 0 && user.revision != auth().revision();
  }
  // Advances `*user` to the current auth revision. Returns false if it is already there, or if the
  // RPC's credential is a JWT or no longer valid, as after a change of the password.
  bool Refresh(const CallContext& context, server::AuthInfo* user) const;
  // Returns the result of `check`, which checks a permission of `*user`. Refreshes the user and
  // repeats the check if an auth change has intervened.
  template <typename Check>
  server::Error Authorize(const CallContext& context, server::AuthInfo* user,
                          const Check& check) const {
    for (int refreshes = 0;; ++refreshes) {
      const server::Error error = check();
      if (!NeedsRefresh(error) || refreshes == kMaxRefreshes || !Refresh(context, user)) {
        return error;
      }
    }
  }
  // Returns an error if `check`, which `*user` has passed, is no longer valid, because the user has
  // lost the permission or the credential, or authentication has been enabled.
  template <typename Check>
  server::Error Recheck(const CallContext& context, server::AuthInfo* user,
                        const Check& check) const {
    if (user->revision == 0 && enabled()) {
      return Refresh(context, user) ? Authorize(context, user, check) : server::Error::kUserEmpty;
    }
    if (!IsStale(*user)) return server::Error::kOk;
    if (!Refresh(context, user)) return server::Error::kAuthOldRevision;
    return Authorize(context, user, check);
  }
  // Returns true if a token has identified `user`, whose password has changed since. That includes
  // a user who was deleted and added again, but not one who no longer exists.
  bool HasNewPassword(const CallContext& context, const server::AuthInfo& user) const;
  // Returns an error unless the RPC's user has the root role now. Does not wait for Raft.
  server::Error CheckRootNow(const CallContext& context) const {
    return enabled() ? auth().MayAdminister(IdentifyNow(context)) : server::Error::kOk;
  }

 private:
  struct Source {
    const CallContext& context;
    EventLoop& loop;
    TimePoint deadline;
  };

  Task<server::Error> Identify(Source call, server::AuthInfo* user);
  Task<server::Error> Admit(Source call, RequiredRole required_role);
  Task<server::Error> AttachUser(Source call, etcdserverpb::InternalRaftRequest* request);

  const server::AuthStore& auth() const { return server_.auth(); }
  // Returns the user named by a verified client certificate, or an empty user.
  server::AuthInfo CertifiedUser(const CallContext& context) const;

  server::Server& server_;
  const bool by_certificate_;
};

// Decides whether a write whose error NeedsRefresh is proposed again. The permission check precedes
// any effect of an entry, so the write is still applied at most once.
class StaleWriteRetry {
 public:
  // The arguments must outlive this object.
  StaleWriteRetry(const Authenticator* authenticator, const CallContext* context, Duration timeout)
      : authenticator_(*authenticator),
        context_(*context),
        until_(std::min(context->deadline, SystemClock().Now() + timeout)) {}

  // Returns true if the write should be proposed again as `*user`, who is then refreshed.
  bool Next(server::AuthInfo* user) {
    return ++retries_ <= Authenticator::kMaxRefreshes && SystemClock().Now() < until_ &&
           authenticator_.Refresh(context_, user);
  }

 private:
  const Authenticator& authenticator_;
  const CallContext& context_;
  const TimePoint until_;
  int retries_ = 0;
};

}  // namespace kvorum::api
