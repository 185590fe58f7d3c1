#pragma once
// Server is one etcd member without its network front end, and is the interface that `api/` uses.
//
// It owns the raft loop, WAL stage, apply stage, read index, watch stage, lessor and read pool, and
// the files under the data directory. Its lifecycle is:
//
//   1. Server::Open(config, deps) creates or recovers the data directory. It locks the directory,
//      reads the WAL and the store, and fails if they are inconsistent. No thread runs yet. An
//      error here is a startup failure ("bootstrap failed"), and nothing has been served.
//   2. Start() starts the stages. Entries after the store's flushed index are replayed from the
//      WAL. The member elects itself or follows a leader, then publishes its attributes through
//      Raft.
//   3. WaitReady() returns once those attributes are applied. Only then is the member "ready to
//      serve client requests", and only then may the front end respond.
//   4. Stop() reverses Start(). New and pending requests fail with kStopped, the stages drain in
//      pipeline order, the store is flushed, and the files are closed. It is idempotent.
//
// Guarantees to callers:
//   a. A proposal that completes with kOk is durable on a quorum, synced to the local WAL and
//      applied by this member. Its effects are visible to every later read on this member.
//   b. ReadIndex completes with kOk only if this member has applied every write that any member
//      acknowledged before the call.
//   c. Every entry that an etcd member proposes is applied as etcd applies it. An entry of an
//      unknown kind is logged and exits the process. It is never skipped, because other members
//      may have applied it.
//   d. A failed WAL write or sync, or a corrupt store, exits the process.
//
// Threads: every method is thread-safe after Start(), and none blocks unless its comment says so.
// Follows etcd server/etcdserver/server.go, v3_server.go, raft.go.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/metrics/metrics.h"
#include "base/random.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watchable_store.h"
#include "proto/raft_internal.pb.h"
#include "proto/rpc.pb.h"
#include "server/config.h"
#include "server/errors.h"
#include "server/member.h"
#include "server/memory_limit.h"
#include "server/waiter.h"
#include "server/write_times.h"

namespace kvorum::server {

class AuthStore;
class Conditions;
class Lessor;
class Membership;
class Peers;
class TxnReceipt;
struct Caller;
struct Condition;

// The injected dependencies of a server. All must outlive it.
struct Dependencies {
  Env* env = nullptr;
  Clock* clock = nullptr;
  std::function<std::unique_ptr<Random>()> new_random;
  MemoryLimit* memory = &NoMemoryLimit();
  // The peer transport. If null, the member has no peers.
  Peers* peers = nullptr;
  // Called once, on any thread, when the member must exit because the cluster has removed it.
  std::function<void()> on_end;
};

// A response built by the apply stage. header.revision is set if the operation defines it; the
// front end fills in the other header fields.
using ApplyResponse =
    std::variant<std::monostate, etcdserverpb::PutResponse, etcdserverpb::DeleteRangeResponse,
                 etcdserverpb::TxnResponse, etcdserverpb::CompactionResponse,
                 etcdserverpb::LeaseGrantResponse, etcdserverpb::LeaseRevokeResponse,
                 etcdserverpb::AlarmResponse, etcdserverpb::AuthenticateResponse>;

struct ProposalWaiter : Waiter {
  using Waiter::Waiter;
  ApplyResponse response;   // Set if `error` is kOk.
  uint64_t request_id = 0;  // Used by the wait list.
  // Optional. If the caller sets it, it receives the time at which the write passed each stage. It
  // is filled in before Resume.
  WriteTimes* times = nullptr;
  // Set by a caller that must learn the outcome of its txn even after an error.
  std::weak_ptr<TxnReceipt> receipt;
  // If the member has a ProposalGate, every client's request must set this. Null means the member's
  // own request.
  std::shared_ptr<const Caller> caller;
  // Set if the request cleans up after a client that has left, so that nobody could repeat it on
  // another member. It is proposed even if this member cannot apply it.
  bool is_cleanup = false;
  // Optional. A lost write is not repeated after its client has cancelled it.
  std::weak_ptr<const Requester> requester;
};

// The result of a Range. The records are canonical serialized KeyValues, shared with the store's
// cache, and are spliced into the response without decoding.
struct RangeResult {
  std::vector<mvcc::Row> kvs;
  int64_t count = 0;
  bool more = false;
  Revision revision;  // The store's revision at the time of the read.
  // For a keys_only request, `kvs` holds re-encoded KeyValues instead of the stored bytes.
};

struct LeaseRenewWaiter : Waiter {
  using Waiter::Waiter;
  int64_t ttl_seconds = 0;  // 0: no such lease
};

struct LeaseTimeToLiveResult {
  int64_t ttl_seconds = -1;  // remaining; -1: no such lease
  int64_t granted_ttl_seconds = 0;
  std::vector<std::string> keys;
};

struct LeaseTimeToLiveWaiter : Waiter {
  using Waiter::Waiter;
  LeaseTimeToLiveResult result;
};

// A membership change, requested by a client or decided by the leader itself.
struct MemberChange {
  enum class Kind { kAdd, kAddLearner, kRemove, kUpdate, kPromote };
  Kind kind = Kind::kRemove;
  MemberId id;
  std::vector<std::string> peer_urls;  // URLs of the added member, or new URLs of the updated one.
  std::string token;  // The caller's auth token, in case the request is forwarded to the leader.

  // The remaining fields are for changes that the leader has decided.
  //
  // The sorted voters on which the decision rests. Unless this is empty, the change is never
  // forwarded, and fails with kNotLeader unless it enters this leader's Raft log while exactly
  // these are the voters.
  std::vector<MemberId> expected_voters;
  // For kAddLearner: true skips --strict-reconfig-check, which counts a learner as a dead voter.
  bool skips_strict_check = false;
  // For kRemove: the context of the Raft entry, which only apply observers read.
  std::string removal_context;
};

// The state that the member reports about itself, read without consensus.
struct ServerStatus {
  int64_t db_size_bytes = 0;
  int64_t db_size_in_use_bytes = 0;
  int64_t db_size_quota_bytes = 0;
  MemberId leader;
  Index raft_index;
  Index raft_applied_index;
  Term raft_term;
  std::vector<std::string> errors;
  bool is_learner = false;
  std::string storage_version;
  std::string downgrade_target;  // "3.6.0"; empty if no downgrade is announced
  // The last measurement of free disk space, by the part names of space/disk_usage.h.
  std::map<std::string, uint64_t> disk_free_bytes;
  std::map<std::string, uint64_t> disk_free_inodes;  // Omits file systems without a limit.
};

// Exports a point-in-time view of this member's state as a bbolt file, in chunks and with bounded
// memory. Writes continue meanwhile. The methods read the disk, so call them only on a read pool
// thread. The pinned state occupies disk space until this object is destroyed, which must happen
// before the server is destroyed.
//
// After kInternal the caller must abandon the export. A damaged store exits the process. Threads:
// any thread, but only one at a time.
class DatabaseExport {
 public:
  virtual ~DatabaseExport() = default;
  // Computes the next part of the file's layout, which takes a few milliseconds. Sets `*done` after
  // the last part. REQUIRES: planning is not yet done.
  virtual Error Plan(bool* done) = 0;
  // Returns the size of the file. This and the following methods require that planning is done.
  virtual uint64_t bytes() const = 0;
  // These return the last Raft entry that the file includes, and the revision after that entry.
  virtual Index index() const = 0;
  virtual Revision revision() const = 0;
  // Returns the schema version, such as "3.7.0", or "" if the cluster has not agreed on one yet.
  virtual const std::string& storage_version() const = 0;
  // Reads the next `size` bytes of the file; `size` must be positive. Yields fewer bytes at the end
  // of the file, and none after it.
  virtual Error Read(size_t size, std::string* bytes) = 0;
};

class Server {
 public:
  static StatusOr<std::unique_ptr<Server>> Open(const Config& config, const Dependencies& deps);
  virtual ~Server() = default;

  virtual void Start() = 0;
  // Blocks until the member's attributes are applied. Returns false if the server stops first.
  virtual bool WaitReady() = 0;
  // Blocks until everything is closed.
  virtual void Stop() = 0;

  // -- writes ------------------------------------------------------------------------------------
  // Proposes the request to Raft and completes `waiter` when this member has applied it. The server
  // sets the ID in the request header, and the caller sets the user. Fails with kTooManyRequests,
  // kRequestTooLarge, kNoSpace (quota check), kDiskStalled, kTimeout* or kStopped. `deadline` is
  // the client's; the server's request timeout also applies.
  virtual void Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request,
                       TimePoint deadline, ProposalWaiter* waiter) = 0;
  // Rejects a malformed request that must not be proposed. Completes `waiter` with `malformed`, or
  // with kNoSpace as Propose would, because the quota check takes precedence.
  virtual void Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed,
                      TimePoint deadline, ProposalWaiter* waiter) = 0;
  // Cancels the wait after the client has gone. Returns true if `waiter` will not be resumed. The
  // write may still be applied.
  virtual bool Abandon(ProposalWaiter* waiter) = 0;
  // Completes `waiter` when every compaction applied so far has been physically completed.
  virtual void WaitCompacted(Waiter* waiter) = 0;

  // -- reads -------------------------------------------------------------------------------------
  // Returns true if a linearizable read can run immediately, which holds on a single-member cluster
  // and on a single voter that has applied all its committed entries. May return false spuriously.
  virtual bool ReadIndexNow() = 0;
  // Completes `waiter` once everything committed before this call is applied here. The server's
  // request timeout also applies, and fails it with kTimeout. It fails at once while a fault
  // keeps this member from applying entries; see WaitRefusal in server/own_facts.h.
  virtual void ReadIndex(TimePoint deadline, Waiter* waiter) = 0;
  virtual bool Abandon(Waiter* read_waiter) = 0;
  // Reads the local store on the calling thread. The read is linearizable only after ReadIndex. The
  // request must be validated. This and the following reads return kRebuilding while a snapshot
  // replaces the store.
  virtual Error Range(const etcdserverpb::RangeRequest& request, RangeResult* result) = 0;
  // Like Range, if the result is small and cached. Otherwise returns nullopt, and the caller should
  // run Range on the read pool.
  virtual std::optional<Error> RangeInMemory(const etcdserverpb::RangeRequest& request,
                                             RangeResult* result) = 0;
  // Returns true if this member cannot apply entries, and the backend's disk has stalled. A read
  // that the methods for cached data cannot serve should then fail with kDiskStalled.
  virtual bool RefusesDiskReads() const = 0;
  // Reads one chunk of a long range. Without `with_count` the count stays 0, and the cost is
  // proportional to the data returned. Unlike the two methods above, it updates no metric; see
  // CountRange in server/metrics.h.
  virtual Error RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count,
                           RangeResult* result) = 0;
  // Predicts the size of a range read from the index: see mvcc::Store::MeasureRange.
  virtual std::optional<mvcc::RangeSize> MeasureRange(const mvcc::KeyRange& range,
                                                      const mvcc::RangeOptions& options,
                                                      int64_t max_keys) = 0;
  // Executes a transaction that has no writes. May read the disk.
  virtual Error ReadOnlyTxn(const etcdserverpb::TxnRequest& request,
                            etcdserverpb::TxnResponse* response) = 0;
  // Like ReadOnlyTxn, if the result is small and cached. Otherwise returns nullopt, and the caller
  // should run ReadOnlyTxn on the read pool.
  virtual std::optional<Error> ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                                   etcdserverpb::TxnResponse* response) = 0;
  virtual Error HashKv(Revision revision, etcdserverpb::HashKVResponse* response) = 0;
  // Hashes the entire applied state. It reads the whole store, so call it only on the read pool.
  virtual Error Hash(etcdserverpb::HashResponse* response) = 0;
  // Runs `work` on a read pool thread. Returns false without running it if the queue is full.
  [[nodiscard]] virtual bool RunOnReadPool(std::function<void()> work) = 0;
  // The same on threads that are reserved for short work, such as reading one key from disk.
  [[nodiscard]] virtual bool RunOnShortReadPool(std::function<void()> work) = 0;
  // The same on low-priority threads. `work` must not hold a lock that other threads need.
  [[nodiscard]] virtual bool RunLowPriority(std::function<void()> work) = 0;

  // -- maintenance -------------------------------------------------------------------------------
  // Returns an export of the currently applied state, never null. Its methods return kRebuilding if
  // the store must be removed before the export finishes.
  virtual std::unique_ptr<DatabaseExport> NewDatabaseExport() = 0;
  // Rewrites this member's store files to reclaim the space that compaction freed. Completes
  // `waiter` when a run that began after this call has finished and the reported sizes are updated.
  // Reads and writes continue meanwhile. Calls made during a run share the next run. Fails with
  // kDiskFull if there is not enough disk space to rewrite a file.
  virtual void Defragment(Waiter* waiter) = 0;
  // Returns true if `waiter` will not be resumed. The defragmentation continues.
  virtual bool AbandonDefragment(Waiter* waiter) = 0;

  // Transfers leadership to `target` and completes `waiter` once `target` leads, or immediately if
  // `target` is this member. Fails with kNotLeader, kBadLeaderTransferee, kTimeoutLeaderTransfer or
  // kStopped.
  virtual void MoveLeader(MemberId target, TimePoint deadline, Waiter* waiter) = 0;
  // Returns true if `waiter` will not be resumed. The transfer continues.
  virtual bool AbandonMoveLeader(Waiter* waiter) = 0;

  // -- watch, lease, cluster ---------------------------------------------------------------------
  virtual mvcc::WatchableStore& watchable_store() = 0;
  // Returns the reason why this member's clients should move to the other members, which serve, or
  // kOk. kNoSpace means that it only refuses writes. After any other error it applies no entries.
  virtual Error SheddingReason() const = 0;
  // Returns a new ID for a LeaseGrant request whose ID is 0.
  virtual LeaseId NewLeaseId() = 0;
  // The leader serves these two requests; other members forward them. They fail with kNoLeader,
  // kNotPrimaryLessor, kTimeout* or kStopped. Collecting many keys takes time on the calling
  // thread.
  virtual void LeaseRenew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) = 0;
  virtual void LeaseTimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                               LeaseTimeToLiveWaiter* waiter) = 0;
  virtual std::vector<LeaseId> Leases() = 0;
  virtual std::vector<MemberInfo> Members() = 0;
  // Returns the number of members, including learners.
  virtual size_t member_count() const = 0;
  // Proposes the change and completes `waiter`, with an empty response, when this member has
  // applied it. Fails with kMemberNotFound, kMemberNotEnoughStarted, kMemberOnLoopback, kUnhealthy,
  // kMemberUrlOutdated, kMemberExists, kTooManyLearners, kMemberNotLearner, kLearnerNotReady,
  // kPeerUrlExists, kTimeout* or kStopped.
  virtual void ChangeMember(const MemberChange& change, TimePoint deadline,
                            ProposalWaiter* waiter) = 0;
  virtual std::vector<etcdserverpb::AlarmMember> Alarms() = 0;
  // Returns the users and roles. Proposals are authorized when they are applied, for the user in
  // their header. The front end must authorize all other requests.
  virtual const AuthStore& auth() const = 0;
  virtual const Lessor& lessor() const = 0;

  // -- status ------------------------------------------------------------------------------------
  virtual ServerStatus status() = 0;
  // Returns the faults that the member has detected; see server/conditions.h.
  virtual const Conditions& conditions() const = 0;
  // Starts a test write on each disk that has not been observed within `max_age`. For each write
  // whose result is not yet in conditions(), returns the condition that its stall would raise.
  virtual std::vector<Condition> ProbeDisks(Duration max_age) = 0;
  virtual MemberId member_id() const = 0;
  virtual ClusterId cluster_id() const = 0;
  virtual Term term() const = 0;          // Term of the last applied entry, for response headers.
  virtual Revision revision() const = 0;  // The store's current revision.
  // Stays true during a leadership transfer, so that requests that require a leader wait for it.
  virtual bool has_leader() const = 0;
  // Returns how much longer a request that requires a leader should wait for an election: until two
  // election timeouts after the last leader's last message. Returns zero on a fenced member.
  virtual Duration LeaderWait() const = 0;
  virtual bool is_learner() const = 0;
  // Returns a version such as "3.7.0", or "" if the cluster has not agreed on one yet.
  virtual std::string cluster_version() const = 0;
  virtual const Config& config() const = 0;
  // Adds this member's current metrics to `samples`. Used as a metrics::Collector.
  virtual void CollectMetrics(metrics::Samples* samples) = 0;
};

}  // namespace kvorum::server
