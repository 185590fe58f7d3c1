#pragma once
// etcdserverpb.Auth: logins, users, roles and what they permit, and whether that counts.
//
// Changes are entries of the log, and questions are answered from what is applied here, both as the
// call's user. A password is hashed, or compared with its hash, on threads of its own: it takes
// some 50 ms, by design. Only the hash goes into the log, and a login's entry has neither.
//
// Differs: an unknown user takes as long as a wrong password, and failed logins of one user from
// one host are slowed down. Throttled logins share one thread, so that other logins do not wait
// behind them. A login whose client has gone is dropped before its password is hashed.
//
// Follows etcd server/etcdserver/api/v3rpc/auth.go, server/etcdserver/v3_server.go (Authenticate,
// UserAdd and what follows it).

#include <atomic>
#include <optional>
#include <string>

#include "api/grpc/keyed_lock.h"
#include "api/grpc/service.h"
#include "base/worker_pool.h"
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

  // A change whose request goes into the log as it is, in the field that `field` gives.
  template <typename Response, typename Request>
  void AddChange(const char* name, Request* (etcdserverpb::InternalRaftRequest::*field)());
  template <typename Response, typename Request>
  Task<Reply> Change(UnaryCall& call, Request* (etcdserverpb::InternalRaftRequest::*field)());
  // Logs the change for the call's user, and answers when it is applied here.
  template <typename Response>
  Task<Reply> Log(UnaryCall& call, RaftRequest request);

  // Decodes a question and waits until what is applied here is news; then whose it is.
  Task<grpc::Status> Begin(UnaryCall& call, google::protobuf::MessageLite* request,
                           server::AuthInfo* user);
  template <typename Response>
  Response NewResponse() const;

  // Replaces a password by its hash, in base 64.
  Task<grpc::Status> HidePassword(std::string* password, std::string* hash);
  // Sets `user->revision` to that of the users by whom the password was right.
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
  WorkerPool guesses_;
};

}  // namespace kvorum::api
