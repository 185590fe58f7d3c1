#pragma once
// LeaseShard holds a fixed subset of a lessor's leases under its own lock, so that a scan of all
// leases blocks other operations for only one shard at a time.
//
// A promotion only starts a new epoch and does no work per lease. A lease from an earlier epoch has
// the implicit expiry promoted_at + remaining TTL + extend. Touch stores that expiry when the lease
// is first used, and Settle stores it for all remaining leases.
//
// Thread-safe, with one leaf lock. Keys are copied out in batches, and the lock is released between
// batches.

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "server/lease/expiry_queue.h"
#include "server/lease/lease.h"
#include "server/lease/lessor_types.h"

namespace kvorum::server {

class LeaseShard {
 public:
  using Callback = std::function<void()>;
  using Leases = absl::flat_hash_map<LeaseId, Lease>;

  // `options` must outlive the shard.
  explicit LeaseShard(const LessorOptions& options) : options_(options) {}
  LeaseShard(const LeaseShard&) = delete;
  LeaseShard& operator=(const LeaseShard&) = delete;

  // Replace and Demote affect the whole shard. Each returns the callbacks of waiting renewals,
  // which the caller must invoke.
  std::vector<Callback> Replace(Leases leases, TimePoint now);
  std::vector<Callback> Demote();
  // Makes the shard primary and starts a new epoch, which invalidates all stored expiries.
  void Promote(TimePoint now, Duration extend);
  // Stores and queues the expiry of each lease not used since the promotion, and appends those
  // leases to `expiries`. Does nothing unless the shard is primary.
  void Settle(std::vector<ExpiryQueue::Entry>* expiries);
  // Moves the lease's expiry to `to`, provided that it is still `from`.
  void PushOut(LeaseId id, TimePoint from, TimePoint to);

  // Returns false if a lease with this ID exists.
  [[nodiscard]] bool Insert(Lease lease, TimePoint now);
  struct Removed {
    Lease lease;
    std::vector<Callback> waiting;
  };
  std::optional<Removed> Remove(LeaseId id);
  // Records a checkpoint and returns the updated lease without keys, or nullopt if it does not
  // exist.
  std::optional<Lease> Checkpoint(LeaseId id, int64_t remaining_seconds, TimePoint now);

  // Both return the new Lease::RevocationBytes, or nullopt if the lease does not exist.
  std::optional<int64_t> Attach(LeaseId id, std::string_view key);
  std::optional<int64_t> Detach(LeaseId id, std::string_view key);

  bool Contains(LeaseId id) const;
  // Returns the lease without its keys, or nullopt if it does not exist.
  std::optional<LeaseInfo> Find(LeaseId id, TimePoint now) const;
  std::vector<std::string> Keys(LeaseId id) const;
  void NextKeys(LeaseId id, KeyCursor* cursor, std::vector<std::string>* keys) const;
  std::optional<KeySpan> SpanOfKeys(LeaseId id) const;
  // Appends all leases and their expiries to `leases`.
  void List(std::vector<ExpiryQueue::Entry>* leases) const;

  LeaseRenewResult Renew(LeaseId id, TimePoint now, bool checkpoint_first, Callback when_settled);

  // Returns the time at which the next expired lease became due, or nullopt if none is due at
  // `now`.
  std::optional<TimePoint> NextExpired(TimePoint now);
  // Returns the next expired lease, if any. It is not returned again before `retry_interval`
  // passes.
  std::optional<LeaseId> TakeExpired(TimePoint now);
  // Appends due checkpoints until `checkpoints` has `max` elements.
  void TakeCheckpoints(TimePoint now, size_t max, std::vector<RemainingTtl>* checkpoints);

 private:
  struct Entry {
    Lease lease;
    TimePoint expiry = kNeverExpires;  // Valid for `epoch`.
    // The times of this lease's live entries in the two queues. Entries with other times are stale.
    TimePoint queued_for = kNeverExpires;
    TimePoint checkpoint_at = kNeverExpires;  // kNeverExpires if none is scheduled.
    uint64_t epoch = 0;                       // 0 until a primary first touches the lease.
    // The remaining TTL in a checkpoint that has been proposed but not applied, or 0.
    int64_t proposed_seconds = 0;
  };
  enum class Due { kNothing, kExpired, kRecheck };

  Entry* FindEntry(LeaseId id) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  TimePoint ExpiryOf(const Entry& entry) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void Touch(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Refresh(Entry& entry, TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Enqueue(Entry& entry, TimePoint time) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ScheduleCheckpoint(Entry& entry, TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Due CheckFront(TimePoint now, Entry** entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Entry* AdvanceToExpired(TimePoint now, bool* recheck) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<RemainingTtl> PopCheckpoint(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropStaleEntries() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<Callback> TakeWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const LessorOptions& options_;

  mutable absl::Mutex mutex_;
  bool primary_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  TimePoint promoted_at_ ABSL_GUARDED_BY(mutex_);
  Duration extend_ ABSL_GUARDED_BY(mutex_){0};
  absl::flat_hash_map<LeaseId, std::unique_ptr<Entry>> leases_ ABSL_GUARDED_BY(mutex_);
  // Entries for the leases touched in this epoch. Both queues are empty unless the shard is
  // primary.
  ExpiryQueue expiries_ ABSL_GUARDED_BY(mutex_);
  ExpiryQueue checkpoints_ ABSL_GUARDED_BY(mutex_);
  // Callbacks of renewals that arrived after expiry and wait for the outcome.
  std::map<LeaseId, std::vector<Callback>> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
