#pragma once
// WaitList holds the requests that wait for their proposal to be applied, by request ID.
//
// A request is added before its proposal is queued. Exactly one of these removes it: Complete (its
// entry was applied), Expire (its deadline passed), Fail (its proposal could not enter the Raft
// log), Abandon (the client cancelled), or FailAll and Close (the disk is full, or the member was
// removed or stops). All except Abandon resume the waiter.
//
// Several requests may share an ID. Writes rejected for lack of space all wait for the NOSPACE
// alarm that they triggered, and then receive their original error, whatever the alarm's outcome.
//
// Thread-safe. Waiters are resumed outside the lock. Follows etcd pkg/wait/wait.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "server/metrics.h"
#include "server/server.h"
#include "server/wait/log_timeline.h"

namespace kvorum::server {

class WaitList {
 public:
  // Slower requests are reported in the server log. As in etcd, this is not configurable.
  static constexpr Duration kSlow = std::chrono::milliseconds(100);

  // The outcome of one applied entry.
  struct Result {
    uint64_t id = 0;
    Error error = Error::kOk;
    ApplyResponse response;
    // The entry's index and data, and the start and end of its execution.
    Index index = {};
    SharedBytes request = {};
    TimePoint begun = {};
    TimePoint ended = {};
  };
  // A call that took longer than kSlow.
  struct SlowCall {
    size_t result = 0;  // Its position in the results.
    TimePoint since;    // When it began to wait.
    TimePoint until;
    int64_t revision = 0;                  // The revision in its response.
    int responses = 0;                     // The number of responses, for a txn.
    std::shared_ptr<const Caller> caller;  // May be null.
  };

  // `clock` must outlive this. `has_timeline` enables the LogTimeline for traced writes.
  explicit WaitList(const Clock& clock = SystemClock(), bool has_timeline = false)
      : clock_(clock), timeline_(has_timeline ? std::make_unique<LogTimeline>() : nullptr) {}
  WaitList(const WaitList&) = delete;
  WaitList& operator=(const WaitList&) = delete;

  // Returns the timeline that the stages fill in, or null if tracing is disabled.
  LogTimeline* timeline() const { return timeline_.get(); }

  // Whether a request removes this member, or whether FailAll and Close keep such requests.
  enum class OwnRemoval : bool { kNo, kYes };

  // Registers `waiter` under `id`. If `error_override` is not kOk, the waiter receives it instead
  // of the entry's result. `operation` labels the latency metric. Returns false and does nothing
  // after Close.
  [[nodiscard]] bool Add(uint64_t id, TimePoint deadline, ProposalWaiter* waiter,
                         Error error_override = Error::kOk, Operation operation = Operation::kOther,
                         OwnRemoval own_removal = OwnRemoval::kNo);
  // Returns true if a waiter or a receipt is registered for `id`.
  bool Contains(uint64_t id) const;
  // Returns true if a request still waits for `id`. A receipt does not count.
  bool HasWaiter(uint64_t id) const;
  // Like HasWaiter, but also returns false if the deadline has passed or the client has gone.
  bool IsWanted(uint64_t id) const;
  // Returns the ProposalWaiter::caller of a request that waits for `id`, or null.
  std::shared_ptr<const Caller> CallerOf(uint64_t id) const;

  // Moves the responses from `results` to the remaining waiters and resumes them, in one batch per
  // resumer. Returns the successful requests that took longer than kSlow.
  std::vector<SlowCall> Complete(std::vector<Result>& results);
  // Fills in the receipts of these results (txn_receipt.h). Complete does this, too.
  void RecordReceipts(const std::vector<Result>& results);
  // Moves the waiters of `from` to `to`. They receive `error_override` when that entry is applied.
  void Redirect(uint64_t from, uint64_t to, Error error_override);
  // Fails the waiters of `id` with `error`.
  void Fail(uint64_t id, Error error);
  // Fails all waiters whose deadline has passed. `error_of` returns the error for a waiter that was
  // added at the given time.
  void Expire(TimePoint now, const std::function<Error(TimePoint)>& error_of);
  // Returns true if `waiter` was removed and will not be resumed.
  bool Abandon(ProposalWaiter* waiter);
  // Fails all current waiters with `error`.
  void FailAll(Error error, OwnRemoval keep = OwnRemoval::kNo);
  // Like FailAll, and also rejects new waiters.
  void Close(Error error, OwnRemoval keep = OwnRemoval::kNo);
  // Accepts waiters again after Close.
  void Reopen();

  size_t size() const;

 private:
  struct Entry {
    ProposalWaiter* waiter;
    TimePoint deadline;
    Error error_override;
    Operation operation;
    OwnRemoval own_removal;
    TimePoint since;  // When it was added.
  };
  using Entries = std::unordered_multimap<uint64_t, Entry>;

  void CountFailure(const Entry& entry) const;
  void RecordReceipt(const Result& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Removes and returns the entries whose deadline has passed.
  std::vector<Entry> TakeLate(TimePoint now);
  void Insert(uint64_t id, const Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const std::unique_ptr<LogTimeline> timeline_;
  mutable absl::Mutex mutex_;
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  // A receipt outlasts its waiter, until the entry is applied or the caller drops the receipt.
  std::unordered_map<uint64_t, std::weak_ptr<TxnReceipt>> receipts_ ABSL_GUARDED_BY(mutex_);
  // A lower bound on all deadlines, which lets Expire skip the scan.
  TimePoint earliest_deadline_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
