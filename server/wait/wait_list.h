#pragma once
// WaitList: the calls whose proposal is on its way through the log, by request id.
//
// A call is in the list from before its proposal is queued until exactly one of these takes it out:
// its entry was applied (Complete), its deadline passed (Expire), its proposal could not enter the
// log (Fail), the client went away (Abandon), the server stops (Close). Whoever takes it out
// resumes it, except Abandon.
//
// Several calls may share an id: the writes refused for want of space wait for the one alarm that
// their refusal raised, and are then told why they were refused, whatever became of the alarm.
//
// Threads: thread-safe; waiters are resumed outside the lock. Follows etcd pkg/wait/wait.go.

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
  // Calls that take longer are worth a line in the log. As in etcd, it cannot be set.
  static constexpr Duration kSlow = std::chrono::milliseconds(100);

  // The outcome of one applied entry.
  struct Result {
    uint64_t id = 0;
    Error error = Error::kOk;
    ApplyResponse response;
    // Of the entry: its place, its data, and when its execution began and ended.
    Index index = {};
    SharedBytes request = {};
    TimePoint begun = {};
    TimePoint ended = {};
  };
  // A call that took longer than kSlow.
  struct SlowCall {
    size_t result = 0;  // its number among the results
    TimePoint since;    // when it began to wait
    TimePoint until;
    int64_t revision = 0;  // of its answer
    int responses = 0;     // in that of a txn
  };

  // `clock` must outlive this. `has_timeline`: writes may want to know their times.
  explicit WaitList(const Clock& clock = SystemClock(), bool has_timeline = false)
      : clock_(clock), timeline_(has_timeline ? std::make_unique<LogTimeline>() : nullptr) {}
  WaitList(const WaitList&) = delete;
  WaitList& operator=(const WaitList&) = delete;

  // For the stages to fill in; null if nobody wants to know.
  LogTimeline* timeline() const { return timeline_.get(); }

  // `answer` other than kOk is what the waiter gets in place of the entry's result; `operation`
  // says under what name its duration is counted. False, with nothing done, after Close.
  [[nodiscard]] bool Add(uint64_t id, TimePoint deadline, ProposalWaiter* waiter,
                         Error answer = Error::kOk, Operation operation = Operation::kOther);
  // Whether somebody waits for `id`.
  bool Contains(uint64_t id) const;

  // Hands results to the waiters that are still there, each group of a resumer at once. Moves the
  // responses from `results`. Returns those that succeeded, but slowly.
  std::vector<SlowCall> Complete(std::vector<Result>& results);
  // Fills in the receipts of these results (txn_receipt.h). Complete does this, too.
  void RecordReceipts(const std::vector<Result>& results);
  // Keeps the waiters of `from` waiting under `to`, to be told `answer` when that is applied.
  void Redirect(uint64_t from, uint64_t to, Error answer);
  // Ends the wait for `id` with `error`.
  void Fail(uint64_t id, Error error);
  // Ends every wait whose deadline has passed; `error_of` names the error for one that was added
  // at the given time.
  void Expire(TimePoint now, const std::function<Error(TimePoint)>& error_of);
  // True: `waiter` was in the list and will not be resumed.
  bool Abandon(ProposalWaiter* waiter);
  // Ends every wait there is with `error`.
  void FailAll(Error error);
  // The same, and refuses new ones.
  void Close(Error error);

  size_t size() const;

 private:
  struct Entry {
    ProposalWaiter* waiter;
    TimePoint deadline;
    Error answer;
    Operation operation;
    TimePoint since;  // when it was added
  };
  using Entries = std::unordered_multimap<uint64_t, Entry>;

  void CountFailure(const Entry& entry) const;
  void RecordReceipt(const Result& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Takes out those whose deadline has passed.
  std::vector<Entry> TakeLate(TimePoint now);
  void Insert(uint64_t id, const Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const std::unique_ptr<LogTimeline> timeline_;
  mutable absl::Mutex mutex_;
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  // A receipt outlasts its waiter, until the entry is applied or the caller drops the receipt.
  std::unordered_map<uint64_t, std::weak_ptr<TxnReceipt>> receipts_ ABSL_GUARDED_BY(mutex_);
  // No deadline is earlier; so a sweep that would find nothing costs nothing.
  TimePoint earliest_deadline_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
