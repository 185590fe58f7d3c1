#pragma once
// WaiterQueue: the requests that a lock or election RPC makes on behalf of its client.
//
// Each contender has a key under "<name>/" that is named after its lease and attached to it. The
// key with the lowest create revision holds the lock or leads the election. Clients that manage
// such keys themselves, like etcd's Go package `concurrency`, join the same queue.
//
// Lock and Campaign are unary RPCs, but they can wait for hours and watch keys meanwhile, so all
// RPCs of both services are served as streams on the shared event loop. etcd serves them
// through an in-process client, so their errors have the code `Unknown` and the usual text.
//
// Every request passes the validation and the permission checks of the KV service. An RPC that
// waits is authenticated once (see BeginWaiting). Only cleanup runs as root, because the user may
// have lost the permission by then.
//
// Threads: the shared event loop. Follows etcd client/v3/concurrency (session.go, mutex.go,
// election.go, key.go).

#include <memory>
#include <string>
#include <string_view>

#include "api/async/task.h"
#include "api/rpc/await_server.h"
#include "api/rpc/call.h"
#include "api/services/waiter_queue_state.h"
#include "base/backoff.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::api {

// Returns the status with which these RPCs report a server error or an error text.
grpc::Status WaiterQueueStatus(server::Error error);
grpc::Status WaiterQueueStatus(const char* text);

// Reads the only request of an RPC. Fails if the deadline has already passed.
Task<grpc::Status> ReadRequest(StreamCall& call, google::protobuf::MessageLite* request);
Task<grpc::Status> Respond(StreamCall& call, const google::protobuf::MessageLite& response);

// Returns a comparison that holds if `key` was created at `revision`, or is absent if that is 0.
etcdserverpb::Compare CreatedAt(const std::string& key, int64_t revision);
// Returns a txn that deletes `key` if `condition` holds.
etcdserverpb::TxnRequest DeleteIf(etcdserverpb::Compare condition, const std::string& key);

// Returns true if `error` leaves open whether a proposal will still be applied.
bool IsTimeout(server::Error error);
// Returns true if `error` is caused by overload, a leader change or a snapshot install.
bool IsTransient(server::Error error);

// The delays between the attempts of one operation.
inline constexpr BackoffPolicy kWaiterBackoff = {.min = std::chrono::milliseconds(5),
                                                 .max = std::chrono::milliseconds(500)};

class WaiterQueue {
 public:
  // `call` and `state` must outlive this object. `name` is the name of the lock or election.
  WaiterQueue(StreamCall* call, WaiterQueueState* state, std::string_view name);
  ~WaiterQueue() { call_.on_users_changed = nullptr; }
  WaiterQueue(const WaiterQueue&) = delete;

  StreamCall& call() const { return call_; }
  WaiterQueueState& state() const { return state_; }
  const std::string& prefix() const { return prefix_; }
  const std::string& prefix_end() const { return prefix_end_; }
  std::string KeyOf(int64_t lease) const;
  // Returns a request for the contender that is first in `order` of creation, without its value.
  etcdserverpb::RangeRequest FirstInOrder(etcdserverpb::RangeRequest::SortOrder order) const;
  etcdserverpb::ResponseHeader HeaderAt(int64_t revision) const;
  // Like WaiterQueueStatus, for the result of a write. A WriteCheck's refusal keeps its status.
  grpc::Status StatusOfWrite(server::Error error) const;

  // Stops checking the token, which has authorized an earlier request. From now on only the user's
  // current permissions count: the RPC is stopped when the user may no longer read the contenders,
  // or write `own_key` if that is not empty. A new password stops it too.
  void BeginWaiting(std::string own_key);
  // Stops the RPC and returns kPermissionDenied if the user has lost those permissions, or
  // kInvalidAuthToken if the password has changed.
  // REQUIRES: BeginWaiting has been called.
  server::Error CheckStillPermitted();

  // --- Writes as the client ---

  // Grants a lease of 60 seconds if `*lease` is 0.
  Task<server::Error> EnsureLease(int64_t* lease);
  Task<server::Error> Txn(etcdserverpb::TxnRequest request, etcdserverpb::TxnResponse* response,
                          std::shared_ptr<server::TxnReceipt> receipt = nullptr);
  Task<server::Error> Delete(std::string key, etcdserverpb::ResponseHeader* header);

  // --- Cleanup, which also runs after the RPC has ended ---

  Task<server::Error> CleanupTxn(etcdserverpb::TxnRequest request);
  // Revokes the lease that EnsureLease has granted, unless a key is attached to it.
  Task<server::Error> RevokeUnusedLease();

  // --- Reads of the local store ---

  // Waits until reads are linearizable, and checks that the user may read the contenders.
  Task<server::Error> BeginLinearizableRead();
  // Returns an error if the last permission check is no longer valid.
  server::Error RecheckAuth();
  Task<server::Error> ReadKey(std::string key, FoundKey* found);
  // Reads the last contender that was created before `create_revision`, without its value.
  Task<server::Error> ReadPredecessor(int64_t create_revision, FoundKey* found);
  // Reads the first contender at `min_revision` or later. RPCs for the same name share one read.
  Task<server::Error> ReadLeader(int64_t min_revision, FoundKey* found);

 private:
  Task<server::Error> Identify();
  server::Error CheckCurrentPermissions();
  server::Error MayReadContenders() const;
  Task<server::Error> ProposeAsClient(RaftRequest request, server::ApplyResponse* response,
                                      std::shared_ptr<server::TxnReceipt> receipt);
  // Proposes `request` once as `user_`. Moves from it, unless a retry or an observer may need it.
  Task<server::Error> ProposeOnce(RaftRequest& request, server::ApplyResponse* response,
                                  std::shared_ptr<server::TxnReceipt> receipt);
  Task<server::Error> ProposeAsRoot(RaftRequest request);
  Task<server::Error> ScanForLeader(FoundKey* found);
  Task<server::Error> Read(etcdserverpb::RangeRequest request, FoundKey* found);
  Task<server::Error> ReadOnce(const etcdserverpb::RangeRequest& request,
                               server::RangeResult* result);

  StreamCall& call_;
  WaiterQueueState& state_;
  server::Server& server_;
  Authenticator& authenticator_;
  const std::string prefix_;
  const std::string prefix_end_;
  server::AuthInfo user_;
  server::AuthInfo login_;  // While waiting, `user_` at the revision at which it was identified.
  bool waiting_ = false;
  std::string own_key_;
  int64_t granted_lease_ = 0;
  grpc::Status refusal_;  // The status of the last write that failed with kRefused.
  std::shared_ptr<FoundKey> shared_leader_;
};

}  // namespace kvorum::api
