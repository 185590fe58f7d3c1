#pragma once
// ReadIndexQueue holds linearizable reads until the local store is recent enough to serve them.
//
// A read joins the batch for the next ReadIndex round, so it never uses an index that was requested
// before it arrived. The raft loop takes the batch, sends a ReadIndex request with a fresh ID and
// reports the result. The batch then waits until the apply stage has reached that index.
//
// Among nearby members one round runs at a time, which makes the batches large. Among distant ones
// (round_trip.h), waiting for the running round would cost up to another round trip. Rounds then
// overlap, at a limited rate. A response also completes all earlier rounds, because their reads
// arrived before its request too.
//
// Each thread adds reads to its own shard of `arrivals_`, and they move to `next_` in bulk.
//
//   next_  --StartRound-->  running_  --OnResponse(index)-->  confirmed_[index]  --OnApplied-->
//   resumed
//
// The newest round is retried with a new ID while it has no response, and a response to any of its
// IDs completes it. A leader change discards all IDs, because the response could come from the old
// leader. The newest round is then repeated. Reads that are only waiting for the apply stage are
// unaffected: their index is already confirmed.
//
// Add, Abandon and Expire are thread-safe. OnApplied runs on the apply stage, and the rest on the
// raft loop. Waiters are resumed outside the lock. Follows etcd server/etcdserver/read/read.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/sharded.h"
#include "base/types.h"
#include "server/errors.h"
#include "server/wait/round_trip.h"
#include "server/waiter.h"

namespace kvorum::server {

class ReadIndexQueue {
 public:
  // A round without a response is retried after this interval, which bounds the delay that a
  // broken peer connection causes. A needless retry costs one heartbeat.
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(200);
  // Overlapping rounds are this fraction of a round trip apart, and at least kMinStartInterval.
  static constexpr int kRoundsPerRoundTrip = 16;
  static constexpr Duration kMinStartInterval = std::chrono::microseconds(500);
  // Limits the rounds that run while there are no responses.
  static constexpr size_t kMaxRounds = 4 * kRoundsPerRoundTrip;

  // The reads of a round fail with kTimeout unless its index is confirmed and applied within
  // `round_timeout`. etcd limits only the confirmation, but there a stalled WAL blocks that too.
  explicit ReadIndexQueue(Duration round_timeout) : round_timeout_(round_timeout) {}
  ReadIndexQueue(const ReadIndexQueue&) = delete;
  ReadIndexQueue& operator=(const ReadIndexQueue&) = delete;

  enum class Added {
    kQueued,    // Queued, and the raft loop needs no wakeup.
    kWakeRaft,  // Queued, and the caller must wake the raft loop.
    kClosed,    // Rejected, because the queue is closed.
  };
  enum class Until : bool {
    kApplied,    // The local store has reached the read index.
    kConfirmed,  // A quorum has confirmed the leader; the apply stage may lag.
  };
  // Queues a read. At the client's `deadline` it fails with kDeadlineExceeded, in any phase.
  [[nodiscard]] Added Add(TimePoint deadline, Waiter* waiter, Until until = Until::kApplied);
  // Returns true if the waiter was removed and will not be resumed.
  bool Abandon(Waiter* waiter);

  // Returns true if the raft loop must send a ReadIndex request with `next_id`, either for a new
  // round or as a retry. `retry_now` skips the retry interval, which is needed after the first
  // commit of a new term.
  bool StartRound(TimePoint now, uint64_t next_id, bool retry_now = false);
  // Returns when StartRound must be called for reads that arrived too early for an overlapping
  // round, or TimePoint::max() if there are none. It takes no lock.
  TimePoint due() const;
  // Reports the read index for request `id`. Ignored unless `id` belongs to a running round.
  void OnResponse(TimePoint now, uint64_t id, Index index);
  // Makes the next StartRound send a request for the running rounds, which keep their deadlines.
  void OnLeaderChange();
  // Fails the reads that need the apply stage with `error`, in any phase.
  void OnApplyStalled(Error error);
  // Fails the reads and the rounds whose deadlines have passed.
  void Expire(TimePoint now);
  // Reports that all entries up to `applied` are visible in the store.
  void OnApplied(Index applied);
  // Fails all waiters with `error` and rejects new ones.
  void Close(Error error);

 private:
  struct Read {
    Waiter* waiter;
    TimePoint deadline;
    Until until;
  };
  using Batch = std::vector<Read>;
  struct Request {
    uint64_t id;
    TimePoint sent_at;
  };
  struct Round {
    Batch reads;
    TimePoint deadline;
    std::vector<Request> requests;
  };
  struct Arrivals {
    absl::Mutex mutex;  // May be acquired while `mutex_` is held.
    Batch reads ABSL_GUARDED_BY(mutex);
  };

  // Special values of `next_start_`.
  static constexpr TimePoint kAtOnce = TimePoint::min();       // No round is running.
  static constexpr TimePoint kAfterARound = TimePoint::max();  // A running one must end first.

  void CollectArrivals() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void UpdateNextStart() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static void Finish(const Batch& batch, Error error);
  void TakeApplied(Index applied, Batch* done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  template <typename F>
  void ForEachBatch(F f) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Duration round_timeout_;

  Sharded<Arrivals> arrivals_;
  // True if a read may have arrived since the last round began. Add sets it before it loads
  // `next_start_`, and the raft loop stores `next_start_` before it loads this, so no read is
  // overlooked.
  std::atomic<bool> arrived_ = false;
  std::atomic<TimePoint> next_start_ = kAtOnce;  // When a round may start. Written under `mutex_`.
  std::atomic<bool> closed_ = false;

  absl::Mutex mutex_;
  Batch next_ ABSL_GUARDED_BY(mutex_);
  std::vector<Round> running_ ABSL_GUARDED_BY(mutex_);  // The oldest is first.
  TimePoint last_start_ ABSL_GUARDED_BY(mutex_);
  TimePoint retry_at_ ABSL_GUARDED_BY(mutex_);
  RoundTrip round_trip_ ABSL_GUARDED_BY(mutex_);
  // The key is the read index and the deadline of a round. A later round can have a lower index.
  std::map<std::pair<Index, TimePoint>, Batch> confirmed_ ABSL_GUARDED_BY(mutex_);
  // The last index passed to OnApplied. A read confirmed at or below it completes immediately.
  Index applied_ ABSL_GUARDED_BY(mutex_);
  // A lower bound on the deadlines of all reads.
  TimePoint earliest_deadline_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
};

}  // namespace kvorum::server
