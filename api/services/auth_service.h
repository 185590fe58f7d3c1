#pragma once
// AuthService implements etcdserverpb.Auth: logins, users, roles, permissions, and enabling or
// disabling authentication.
//
// Changes are proposed to Raft and queries read the locally applied state, both as the RPC's user.
// Passwords are hashed and verified on dedicated threads, because bcrypt deliberately takes about
// 50 ms. Only the hash goes into the Raft log, and a login entry contains neither password nor
// hash.
//
// Unlike in etcd, an unknown user takes as long as a wrong password, and repeated failed logins of
// one user from one host are throttled. Throttled logins share one thread, so that other logins do
// not wait behind them. A login whose client has disconnected is dropped before its password is
// hashed.
//
// Follows etcd server/etcdserver/api/v3rpc/auth.go, server/etcdserver/v3_server.go (Authenticate,
// UserAdd and the functions after it).

#include <atomic>
#include <optional>
#include <string>

#include "api/async/keyed_lock.h"
#include "api/rpc/service.h"
#include "base/threads/worker_pool.h"
#include "proto/rpc.pb.h"
#include "server/auth/login_limiter.h"

namespace kvorum::api {

class AuthService final : public Service {
 public:
  explicit AuthService(const ServiceContext& context);

 private:
  Task<Reply> Authenticate(UnaryCall& call);
  Task<Reply> AuthStatus(UnaryCall& call);
  Task<Reply> UserAdd(UnaryCall& call);
  Task<Reply> UserChangePassword(UnaryCall& call);
  Task<Reply> UserGet(UnaryCall& call);
  Task<Reply> UserList(UnaryCall& call);
  Task<Reply> RoleGet(UnaryCall& call);
  Task<Reply> RoleList(UnaryCall& call);
  Task<Reply> RoleGrantPermission(UnaryCall& call);
  Task<Reply> RoleRevokePermission(UnaryCall& call);

  // Registers a change whose request is proposed unmodified, in the field that `field` selects.
  template <typename Response, typename Request>
  void AddChange(const char* name, Request* (etcdserverpb::InternalRaftRequest::*field)());
  template <typename Response, typename Request>
  Task<Reply> Change(UnaryCall& call, Request* (etcdserverpb::InternalRaftRequest::*field)());
  // Proposes the change as the RPC's user, and responds when this member has applied it.
  template <typename Response>
  Task<Reply> Log(UnaryCall& call, RaftRequest request);

  // Parses a query, waits for a read index, and then identifies the caller.
  Task<grpc::Status> Begin(UnaryCall& call, google::protobuf::MessageLite* request,
                           server::AuthInfo* user);
  template <typename Response>
  Response NewResponse() const;

  // Clears `*password` and stores its base64-encoded hash in `*hash`.
  Task<grpc::Status> HidePassword(std::string* password, std::string* hash);
  // Verifies the password, and sets `user->revision` to the auth revision at which it was checked.
  Task<server::Error> CheckPassword(UnaryCall& call,
                                    const etcdserverpb::AuthenticateRequest& request,
                                    server::AuthInfo* user);
  // Waits until a password of `user` from `host` may be hashed, and resumes on the thread that
  // hashes it. `turn` holds the pair's place on the thread for throttled logins.
  Task<server::Error> AwaitHashTurn(UnaryCall& call, const std::string& user,
                                    const std::string& host, std::optional<KeyedLock::Guard>* turn);
  Task<Reply> GiveToken(UnaryCall& call, const server::AuthInfo& user);

  // Serializes the changes of a role's permissions, so that each grant is checked against the list
  // to which it will be applied.
  KeyedLock role_lock_;
  server::LoginLimiter limiter_;
  // Admits one throttled login per user and host to `guesses_`, which makes its queue round-robin.
  KeyedLock guess_lock_;
  // The number of logins that wait for `guess_lock_`. Abandoned logins stay until their turn, and
  // no budget covers them, so this is limited like the queue of a pool.
  std::atomic<size_t> queued_guesses_ = 0;
  WorkerPool passwords_;
  WorkerPool guesses_;  // Runs throttled logins, so that they cannot delay other logins.
};

}  // namespace kvorum::api
