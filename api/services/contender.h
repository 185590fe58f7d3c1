#pragma once
// Contender: one Lock or Campaign RPC, from the creation of its key to success or cleanup.
//
// The RPC succeeds only after a linearizable read shows that its key still has the same create
// revision and that no older key is left. While it waits, it watches its predecessor and its own
// key, and it retries transient errors. If it fails or is cancelled, it removes the key. It fails
// if its member stops applying entries while the others serve.
//
// RPCs with the same name and lease share one key, typically because a client retries. Cleanup must
// never delete a key through which another RPC has acquired:
//   - On one member, the RPCs share a ContenderKey, and the last one to fail removes the key.
//   - Across members, the member that wrote the key last owns it. An RPC rewrites a key that its
//     member does not own when it joins, and again before it succeeds. Cleanup deletes the key only
//     if its mod revision is still that of the member's own write.
//   - A member never removes a key that was already first when it took the key over.
// A single-member cluster needs no rewrites, so its revisions are the same as etcd's.
//
// Threads: the shared event loop (StreamMethod::shares_state).

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "api/services/waiter_queue.h"

namespace kvorum::api {

class Contender {
 public:
  // `waiters` must outlive this object. `key_lost_text` is the error if the key is deleted.
  Contender(WaiterQueue* waiters, const char* key_lost_text)
      : waiters_(*waiters),
        call_(waiters->call()),
        state_(waiters->state()),
        key_lost_text_(key_lost_text) {}
  Contender(const Contender&) = delete;

  // Joins the queue and waits until the key is first. A `lease` of 0 requests a new lease. An
  // existing key keeps its position, and also its value unless `value` is given.
  // Finish must follow, whatever the result.
  Task<grpc::Status> Acquire(int64_t lease, std::optional<std::string> value);
  // Cleans up unless `status`, the outcome of the whole RPC, is OK. Returns `status`. If cleanup is
  // delayed, the client receives the status first.
  Task<grpc::Status> Finish(grpc::Status status);

  // These are valid after a successful Acquire.
  const std::string& key() const { return key_; }
  int64_t lease() const { return lease_; }
  int64_t create_revision() const { return create_revision_; }
  const etcdserverpb::ResponseHeader& entry_header() const { return entry_header_; }
  const etcdserverpb::ResponseHeader& turn_header() const { return turn_header_; }

 private:
  // These return kKeyNotFound if the key has been deleted.
  Task<server::Error> Enter(std::optional<std::string> value, bool* is_first);
  Task<server::Error> AwaitTurn();
  Task<server::Error> TryTakeTurn(FoundKey* predecessor);
  // Rewrites the key if its value differs from `value` or another member may own it.
  // REQUIRES: the key's lock is held.
  Task<server::Error> Claim(const mvccpb::KeyValue& kv, const std::optional<std::string>& value);

  // Returns a txn that executes `put` if the key was created at `create_revision`, and then reads
  // the first contender.
  etcdserverpb::TxnRequest PutIfCreatedAt(int64_t create_revision,
                                          etcdserverpb::PutRequest put) const;
  Task<server::Error> Write(etcdserverpb::TxnRequest txn, etcdserverpb::TxnResponse* response);
  void RecordWrite(const etcdserverpb::TxnResponse& response);
  bool IsFirstIn(const etcdserverpb::TxnResponse& response) const;

  // Adds this RPC to the users of the key's generation, or removes it.
  void Join(int64_t create_revision);
  void Leave();
  bool IsCurrentGeneration() const;
  bool IsSingleMember() const { return state_.services.server->member_count() == 1; }

  Task<server::Error> TryCleanUp();
  Task<server::Error> TryRemoveKey();

  WaiterQueue& waiters_;
  StreamCall& call_;
  WaiterQueueState& state_;
  const char* const key_lost_text_;
  int64_t lease_ = 0;
  std::string key_;
  std::shared_ptr<ContenderKey> shared_;  // Null until the lease is known.
  int64_t create_revision_ = 0;           // 0 until the RPC has created or found the key.
  bool joined_ = false;
  bool timed_out_ = false;
  // The receipt of a write that failed but may have been applied, or null.
  std::shared_ptr<server::TxnReceipt> unresolved_write_;
  etcdserverpb::ResponseHeader entry_header_;
  etcdserverpb::ResponseHeader turn_header_;
};

}  // namespace kvorum::api
