#pragma once
// Handler is the interface through which the peer transport calls into its own member. The server
// implements it; the transport contains no Raft, membership, store or lease logic.
//
// Threads: the methods are called concurrently on the transport's I/O threads, from
// Transport::Start until Transport::Stop returns. OnUnreachable and OnSnapshotSent may also be
// called from within Send and SendSnapshot, on the caller's thread. Nothing here may block, except
// BeginSnapshot, BeginCheckpoint and the methods of their receivers and sources, which run on
// dedicated threads. A Completion must be called exactly once. It may be called on any thread,
// before the method that received it returns, or after Stop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "server/errors.h"
#include "server/member.h"
#include "server/peer/checkpoint.h"
#include "server/peer/digest_report.h"
#include "server/peer/directory_id.h"
#include "server/peer/report.h"

namespace kvorum::server::peer {

// The result of a peer request. `value` is valid only if `error` is kOk.
template <typename T>
struct Response {
  Error error = Error::kOk;
  T value{};
};
template <typename T>
using Completion = std::function<void(Response<T>)>;

// Supplies an outgoing snapshot as chunks of a file whose size is known in advance. All calls come
// from one thread and may block. The object may be destroyed on any thread, before the file is
// fully read.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // Returns the total number of bytes that Read will return. Called once, before Read.
  virtual StatusOr<uint64_t> Open() = 0;
  // Returns the next chunk of at most `max_bytes`, or an empty string at the end.
  virtual StatusOr<std::string> Read(size_t max_bytes) = 0;
};

// Stores an incoming snapshot. A bbolt file is discarded unless Commit returned OK before
// destruction. The methods are called by one thread at a time and may block.
class SnapshotReceiver {
 public:
  virtual ~SnapshotReceiver() = default;
  virtual Status Write(std::string_view bytes) = 0;
  // Makes the snapshot durable. Only then is its kSnap message passed to Handler::Receive.
  virtual Status Commit() = 0;
};

struct CheckpointReception {
  std::vector<uint64_t> offsets;  // How many bytes of each offered file are already stored.
  std::unique_ptr<SnapshotReceiver> receiver;  // It accepts the remaining bytes of all, in order.
};

// The response to GET /version. `cluster` and `storage` are empty until they are decided.
struct Versions {
  std::string server;
  std::string cluster;
  std::string storage;
};

// The response to GET /members/space, which etcd does not have.
struct SpaceReport {
  int64_t size_bytes = 0;
  int64_t in_use_bytes = 0;
  int64_t quota_bytes = 0;  // Negative if unlimited.
  Index applied;
  bool reclaims_space = false;  // See Config::reclaims_space.

  static constexpr char kReclaimsSpaceKey[] = "autoMaintenance";  // Its name in JSON.

  friend bool operator==(const SpaceReport&, const SpaceReport&) = default;
};

struct HashKvResult {
  uint32_t hash = 0;
  int64_t revision = 0;          // The store's revision at the time of the request.
  int64_t compact_revision = 0;  // -1: never compacted
  int64_t hash_revision = 0;     // The hash covers the keys up to this revision.
};

struct LeaseTtl {
  int64_t ttl_seconds = 0;  // remaining, truncated
  int64_t granted_ttl_seconds = 0;
  std::vector<std::string> keys;  // Filled in only if requested.
};

class Handler {
 public:
  virtual ~Handler() = default;

  // Raft. --------------------------------------------------------------------------------------

  // Passes a message to Raft. Messages from one thread keep their order. Returns false if the
  // message was dropped because the input queue is full or the member is stopping. The transport
  // filters out messages from removed members and for other members. The snapshot of a kSnap is
  // durable before this call.
  virtual bool Receive(raft::Message message) = 0;
  // Returns true if `id` has been removed from the cluster.
  virtual bool IsRemoved(MemberId id) = 0;
  // Returns this member's directory ID. Called once, from Transport::Start.
  virtual DirectoryId OwnDirectory() = 0;
  // Returns false if the streams, messages and snapshots of member `id` must be rejected while it
  // runs on `directory`. Not called for etcd and earlier releases, which send no directory ID.
  virtual bool AdmitsDirectory(MemberId id, DirectoryId directory) = 0;
  // Report that member `id` has rejected this member's directory ID, or has accepted a stream from
  // it. Both may be called repeatedly.
  virtual void OnDirectoryRejected(MemberId id) = 0;
  virtual void OnDirectoryAccepted(MemberId id) = 0;
  // Reports that messages to member `id` were lost.
  virtual void OnUnreachable(MemberId id) = 0;
  // Reports that member `id` was connected and now refuses connections on all its URLs, which means
  // that its process has exited. Each of the two streams may report this once per connection.
  virtual void OnProcessEnded(MemberId id) = 0;
  // Reports whether the recipient accepted a kSnap.
  virtual void OnSnapshotSent(MemberId to, bool ok) = 0;
  // Called when a peer reports that this member was permanently removed. May be called repeatedly.
  virtual void OnRemovedFromCluster() = 0;
  // Report that two processes use the ID of member `id`, which may be this member, and that they no
  // longer do. `detail` is one sentence for operators. The transport has logged both events.
  virtual void OnDuplicateMember(MemberId id, const std::string& detail) = 0;
  virtual void OnDuplicateMemberGone(MemberId id) = 0;
  // Returns a receiver for the snapshot data that follows `message`. Called before that data is
  // read, on a thread that may block. The text of an error, such as ResourceExhausted or
  // AlreadyExists, is returned to the sender.
  virtual StatusOr<std::unique_ptr<SnapshotReceiver>> BeginSnapshot(
      const raft::Message& message) = 0;
  // Like BeginSnapshot, for a checkpoint. It ignores the offsets in `offer`. The data that a
  // receiver has stored is kept for a later offer. CheckpointErrorStatus (checkpoint_codec.h)
  // determines how the sender reacts to an error of this method or of the receiver.
  virtual StatusOr<CheckpointReception> BeginCheckpoint(const CheckpointOffer& /*offer*/) {
    return absl::UnimplementedError("this member accepts only bbolt files");
  }

  // Requests from other members. ---------------------------------------------------------------

  // Returns the members sorted by ID.
  virtual std::vector<MemberInfo> Members() = 0;
  virtual Versions GetVersions() = 0;
  virtual SpaceReport GetSpace() = 0;
  virtual Report GetReport() = 0;
  // Returns "" if the member has none. See server/compaction/schedule_keeper.h.
  virtual std::string GetCompactionSchedule() { return ""; }
  // Reports whether a downgrade is in progress. The read is linearizable.
  virtual void DowngradeEnabled(Completion<bool> done) = 0;
  // Promotes a learner as a client request would, on the leader or by forwarding to it. `token` is
  // the caller's auth token, or empty if authentication is off. Expected errors: kMemberNotFound,
  // kMemberNotLearner, kLearnerNotReady. The value is the new member list, sorted by ID.
  virtual void PromoteMember(MemberId id, const std::string& token,
                             Completion<std::vector<MemberInfo>> done) = 0;
  // Hashes all keys up to `revision`, where 0 means the current revision. Expected errors:
  // kCompacted, kFutureRevision.
  virtual void HashKv(Revision revision, Completion<HashKvResult> done) = 0;
  virtual DigestReport GetDigest() = 0;
  // The next two methods wait up to one second for this member to apply the entries committed
  // before the call, and otherwise fail with kTimeoutWaitAppliedIndex. Expected errors:
  // kLeaseNotFound, kNotPrimaryLessor. The value of RenewLease is the renewed TTL in seconds.
  virtual void RenewLease(LeaseId id, Completion<int64_t> done) = 0;
  virtual void LeaseTimeToLive(LeaseId id, bool keys, Completion<LeaseTtl> done) = 0;
};

}  // namespace kvorum::server::peer
