#pragma once
// Lessor manages leases, their attached keys and their expiry.
//
// The replicated state (the leases, their TTLs and their keys) changes only on the apply thread,
// and each change of a lease's record goes into the apply stage's batch. Expiry times are not
// replicated. Only the primary, which is the leader's lessor, tracks them, and on other members
// leases never expire. On the leader, server/jobs/lease_scheduler.h polls for expired leases and
// due checkpoints and proposes them.
//
// Lifecycle of a lease on the primary:
//   Grant or Promote  Sets expiry = now + TTL, or now + the checkpointed remaining TTL.
//   Renew             Sets expiry = now + TTL, unless the lease has already expired.
//   TakeCheckpoints   Reports the remaining TTL every five minutes, for longer-lived leases.
//   TakeExpired       Returns the lease once, and again after `retry_interval` if it still exists.
//   Revoke            Removes the lease. Renewals that arrived too late are then notified.
//
// Invariants:
//   1. A lease is never reported as expired before its TTL has passed since the last grant, renewal
//      or promotion.
//   2. An expired lease cannot be renewed, because its revocation may already be proposed.
//
// The design targets a million leases. They are sharded by ID, with one lock per shard. An
// operation on one lease costs a hash lookup and at most one heap operation, and a renewal usually
// needs no heap operation (expiry_queue.h). Promote and Demote do no work per lease. Leases and
// SettlePromotion scan all leases, shard by shard and off the apply thread.
//
// Records are in the bucket `lease`. The key is the ID as 8 big-endian bytes, and the value is a
// leasepb.Lease. The lessor does not check permissions.
//
// Threads: Recover, Grant, Revoke, Checkpoint, Attach, Detach and Promote run on the apply thread.
// The other methods may run on any thread, but SettlePromotion, TakeExpired and TakeCheckpoints on
// only one at a time. The locks are leaf locks, and callbacks run with no lock held.
//
// Follows etcd server/lease/lessor.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "mvcc/mvcc.h"
#include "server/lease/lease_shard.h"
#include "server/lease/lessor_types.h"
#include "server/lease/spread.h"

namespace kvorum::server {

// TakeExpired is called twice per second, each time for half of the per-second revocation rate.
inline constexpr Duration kLeaseExpiryScanInterval = std::chrono::milliseconds(500);
inline constexpr size_t kLeaseExpiryScanMax = kLeaseRevokeRate / 2;
// Maximum number of checkpoints in one Raft entry.
inline constexpr size_t kLeaseCheckpointBatchMax = 1000;

// Returns the minimum TTL: 1.5 election timeouts, rounded up to whole seconds.
int64_t MinLeaseTtlSeconds(uint64_t election_ticks, Duration heartbeat);

class Lessor : public mvcc::LeaseAttacher {
 public:
  // `clock` must outlive the lessor. Starts empty and not primary.
  Lessor(const Clock* clock, LessorOptions options);

  // --- Apply thread ---

  // Replaces all leases with those in `backend`, raising TTLs to the minimum. Keys are attached
  // afterwards, when the store is opened. Returns DataLoss if a record does not parse.
  Status Recover(mvcc::Backend& backend);

  LeaseGrantResult Grant(LeaseId id, int64_t ttl_seconds, mvcc::Batch& batch);
  LeaseRevokeResult Revoke(LeaseId id, mvcc::Batch& batch);
  // Records the lease's remaining TTL for the next promotion; 0 clears the checkpoint. Ignores
  // unknown leases.
  void Checkpoint(LeaseId id, int64_t remaining_seconds, mvcc::Batch& batch);

  // Returns a digest of the lease IDs. It omits the TTLs, which depend on each member's flags.
  uint64_t digest() const { return digest_; }

  // Both ignore unknown leases; Attach also logs a warning.
  void Attach(LeaseId lease, std::string_view key) override;
  void Detach(LeaseId lease, std::string_view key) override;

  // Calls `listener` with the largest Lease::RevocationBytes, now and after each change. The apply
  // stage commits between large revocations. It may be called before the apply thread starts.
  void ReportRevocationBytes(std::function<void(int64_t)> listener);

  // Makes this lessor the primary. Each lease then expires after its remaining TTL plus `extend`.
  // With 1000 or more leases, SettlePromotion spreads out the expiry times (spread.h).
  void Promote(Duration extend);

  // --- Any thread ---

  bool Exists(LeaseId id) const { return ShardOf(id).Contains(id); }
  // Returns the smallest range that contains the lease's keys, or nullopt if it has none.
  std::optional<KeySpan> SpanOfKeys(LeaseId id) const { return ShardOf(id).SpanOfKeys(id); }

  // Ends the primary role. Leases no longer expire on this member.
  void Demote();
  bool primary() const { return primary_.load(std::memory_order_acquire); }

  // Renews the lease. Only if the outcome is kExpired, `when_settled` is kept and called exactly
  // once, when the lease is revoked or the lessor is demoted or recovered. It must not block.
  LeaseRenewResult Renew(LeaseId id, std::function<void()> when_settled);
  // Like Renew, but never returns kCheckpointed: it renews without clearing the checkpoint.
  LeaseRenewResult RenewAsIs(LeaseId id, std::function<void()> when_settled);

  // Completes a promotion by scanning all leases. Repeated calls do nothing. TakeExpired also calls
  // this.
  void SettlePromotion();
  // Returns up to `limit` expired leases, earliest first. Returns none unless this is the primary.
  std::vector<LeaseId> TakeExpired(size_t limit = kLeaseExpiryScanMax);
  // Returns up to `max` due checkpoints. Returns none unless this is the primary and checkpoints
  // are enabled.
  std::vector<RemainingTtl> TakeCheckpoints(size_t max = kLeaseCheckpointBatchMax);

  // These return keys in ascending order. Keys attached or detached concurrently may or may not be
  // included.
  std::optional<LeaseInfo> Find(LeaseId id, bool with_keys) const;
  std::vector<std::string> Keys(LeaseId id) const { return ShardOf(id).Keys(id); }
  // Appends up to kLeaseKeysPerStep keys to `keys` and advances `cursor`.
  void NextKeys(LeaseId id, KeyCursor* cursor, std::vector<std::string>* keys) const {
    ShardOf(id).NextKeys(id, cursor, keys);
  }
  // Returns all IDs, ordered by remaining time (on the primary) and then by ID. It sorts all
  // leases, so do not call it on a latency-sensitive thread.
  std::vector<LeaseId> Leases() const;
  size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  static constexpr int kShardBits = 8;

  // Replaces the leases of the shards whose number is `group` modulo `groups`.
  Status RecoverShards(mvcc::Backend& backend, size_t group, size_t groups, size_t* count,
                       uint64_t* digest);
  static size_t ShardNumber(LeaseId id);
  LeaseShard& ShardOf(LeaseId id) const;
  void SetRevocationBytes(LeaseId id, int64_t bytes);
  void ReportLargestLease() const;

  // Constant after construction.
  const Clock* const clock_;
  const LessorOptions options_;
  std::vector<std::unique_ptr<LeaseShard>> shards_;

  // Serializes operations on all shards. Acquired before a shard's lock.
  absl::Mutex role_mutex_;
  std::atomic<bool> primary_ = false;
  std::atomic<bool> promotion_to_settle_ = false;
  std::atomic<size_t> size_ = 0;
  uint64_t digest_ = 0;               // Used only by the apply thread.
  size_t next_checkpoint_shard_ = 0;  // The shard at which TakeCheckpoints resumes.

  // Used only by the apply thread.
  std::map<LeaseId, int64_t> large_leases_;  // The leases whose RevocationBytes are not 0.
  std::multiset<int64_t> revocation_bytes_;  // The values of that map.
  std::function<void(int64_t)> on_revocation_bytes_;
};

}  // namespace kvorum::server
