#include "server/stages/apply_stage.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "server/apply/batch_growth.h"
#include "server/apply/slow_apply.h"
#include "server/fatal.h"
#include "server/stages/log_retention.h"

namespace kvorum::server {

ApplyStage::ApplyStage(Options options, Output output)
    : options_(options),
      output_(std::move(output)),
      entries_(*options_.applier, *options_.membership, *options_.wait_list, options_.observers,
               options_.older),
      inbox_(1, {.max_items = 1,
                 .needs = InlinePolicy::kAny,
                 .handle = [this](std::vector<Task> tasks) { RunInline(std::move(tasks)); }}) {
  const mvcc::CommitPosition position = options_.store->Get()->opened_at();
  batch_index_ = position.index;
  batch_term_ = position.term;
  applied_.store(position.index.value());
  term_.store(position.term.value());
}

// Several entries mean concurrent writers, so the WAL thread should not spend time applying inline.
void ApplyStage::Push(std::vector<LogEntry> entries, Wakeup wakeup) {
  if (entries.size() > 1 || disk_full()) wakeup = Wakeup::kNow;
  inbox_.Push(Task(std::move(entries)), 1, wakeup);
}

void ApplyStage::Push(raft::SnapshotPtr snapshot) { inbox_.Push(Task(std::move(snapshot))); }

void ApplyStage::RequestCommit() { inbox_.Push(Task(CommitRequest{})); }

void ApplyStage::OnFlushed() { inbox_.Push(Task(Flushed{})); }

bool ApplyStage::Step(Wait wait) {
  return Work(wait == Wait::kYes ? inbox_.PopAll(WakeAt()) : inbox_.TryPopAll());
}

void ApplyStage::RunInline(std::vector<Task> tasks) {
  running_inline_ = true;
  Work(std::move(tasks));
  running_inline_ = false;
  if (held_up_) inbox_.Wake();  // The stage's thread is sleeping without a retry deadline.
}

bool ApplyStage::Work(std::vector<Task> tasks) {
  for (Task& task : tasks) {
    // The commit that is being retried also satisfies these requests.
    if (held_up_ && std::holds_alternative<CommitRequest>(task)) continue;
    waiting_.push_back(std::move(task));
  }
  if (held_up_) SkipToSnapshot();
  if (held_up_) {
    if (options_.clock->Now() < retry_at_) return !tasks.empty();
    TryAgain();
    if (held_up_) return true;
  }
  if (waiting_.empty()) return false;
  std::vector<Task> work = std::exchange(waiting_, {});
  BatchGrowth growth(*options_.store->Get());
  for (size_t i = 0; i < work.size(); ++i) {
    // Commit the entries that precede a snapshot before installing it.
    const bool installs = std::holds_alternative<raft::SnapshotPtr>(work[i]);
    if (commit_wanted_ && !held_up_ && (installs || growth.NeedsCommit(*options_.store->Get())))
      Commit();
    if (held_up_) {
      std::move(work.begin() + static_cast<ptrdiff_t>(i), work.end(), std::back_inserter(waiting_));
      return true;
    }
    std::visit([this](auto& task) { Take(task); }, work[i]);
  }
  if (commit_wanted_ && !held_up_) Commit();
  return true;
}

void ApplyStage::TryAgain() {
  if (installing_ == nullptr) return Commit();
  raft::SnapshotPtr snapshot = std::exchange(installing_, nullptr);
  Take(snapshot);
}

// Drops all tasks before the last queued snapshot, which includes their effects.
void ApplyStage::SkipToSnapshot() {
  const auto last = std::find_if(waiting_.rbegin(), waiting_.rend(), [](const Task& task) {
    return std::holds_alternative<raft::SnapshotPtr>(task);
  });
  if (last == waiting_.rend()) return;
  waiting_.erase(waiting_.begin(), last.base() - 1);
  installing_ = nullptr;
  batch_ = {};
  batch_bytes_ = 0;
  commit_wanted_ = false;
  held_up_ = false;
}

void ApplyStage::Take(std::vector<LogEntry>& entries) {
  TimePoint begin = options_.clock->Now();
  const std::shared_ptr<mvcc::Store> store = options_.store->Get();
  mvcc::Batch& rows = store->backend().batch();
  BatchGrowth growth(*store);
  for (auto next = entries.begin(); next != entries.end(); ++next) {
    if (next != entries.begin() && growth.NeedsCommit(*store)) {
      commit_wanted_ = true;
      Commit();
      if (held_up_) {
        entries.erase(entries.begin(), next);
        waiting_.emplace_back(std::move(entries));
        return;
      }
      begin = options_.clock->Now();
    }
    LogEntry& entry = *next;
    CHECK_EQ(entry.index, batch_index_ + 1);
    const size_t results = batch_.results.size();
    entries_.Apply(entry, rows, &batch_);
    if (options_.digests != nullptr) options_.digests->OnApplied(entry);
    if (entry.term != batch_term_ && output_.on_term_changed) {
      output_.on_term_changed(entry.index, entry.term);
    }
    batch_index_ = entry.index;
    batch_term_ = entry.term;
    batch_bytes_ += LogBytes(entry);
    const TimePoint end = options_.clock->Now();
    WaitList::Result* const result =
        batch_.results.size() > results ? &batch_.results.back() : nullptr;
    if (end - begin > options_.expected_duration) {
      const auto caller = result == nullptr ? nullptr : options_.wait_list->CallerOf(result->id);
      WarnOfSlowApply(entry, result, end - begin, options_.expected_duration, caller.get());
    }
    if (result != nullptr) {
      result->index = batch_index_;
      result->request = std::move(entry.data);
      result->begun = begin;
      result->ended = end;
    }
    begin = end;
  }
  commit_wanted_ = true;
}

void ApplyStage::Take(raft::SnapshotPtr& snapshot) {
  CHECK_GT(snapshot->metadata.index, batch_index_)
      << "the snapshot is not newer than the applied index";
  const Status installed = output_.install(snapshot);
  if (!installed.ok()) {
    installing_ = std::move(snapshot);
    return HoldUp(installed);
  }
  GoOn();
  batch_index_ = snapshot->metadata.index;
  batch_term_ = snapshot->metadata.term;
  if (options_.digests != nullptr) options_.digests->OnSnapshot({batch_term_, batch_index_});
  options_.snapshots->OnInstalled(snapshot->metadata.index);
  Finish();
}

void ApplyStage::Commit() {
  mvcc::CommitPosition position{.index = batch_index_, .term = batch_term_};
  if (!batch_.conf_changes.empty()) {
    position.conf_state = EncodeConfStateJson(options_.membership->conf_state());
  }
  // An event loop is woken once, for both the watch events and the responses.
  if (!running_inline_) wakeups_.emplace();
  const Status status = options_.store->Get()->Commit(position);
  if (!status.ok()) wakeups_.reset();
  if (mvcc::MayRepeat(status)) return HoldUp(status);
  if (!status.ok()) Fatal("failed to commit to the backend", {{"error", status}});
  GoOn();
  commit_wanted_ = false;
  Finish();
}

void ApplyStage::HoldUp(const Status& status) {
  held_up_ = true;
  retry_at_ = options_.clock->Now() + kRetryInterval;
  if (!absl::IsResourceExhausted(status)) return;
  if (!disk_full()) {
    LOG_ERROR("not enough disk space to apply entries; will retry", {"error", status});
  }
  disk_full_ = true;
  if (output_.reclaim_space) output_.reclaim_space();
  TimeOutRequests();
}

void ApplyStage::GoOn() {
  if (disk_full()) LOG_INFO("disk space is available again; applying entries");
  disk_full_ = false;
  held_up_ = false;
}

// Fails the requests of this batch and all later ones. Their entries may be applied elsewhere, and
// here once there is space, so the error must leave the outcome open.
void ApplyStage::TimeOutRequests() {
  options_.wait_list->RecordReceipts(batch_.results);
  options_.wait_list->FailAll(Error::kTimeout);
  batch_.results.clear();
  batch_.raise_no_space.clear();
}

void ApplyStage::Finish() {
  AppliedBatch batch = std::exchange(batch_, {});
  if (options_.digests != nullptr) options_.digests->OnCommitted(batch_index_);
  const bool new_term = term() != batch_term_;
  term_.store(batch_term_.value(), std::memory_order_relaxed);
  applied_.store(batch_index_.value(), std::memory_order_release);
  for (auto& [index, change] : batch.conf_changes) {
    output_.on_conf_change(index, std::move(change));
  }
  output_.on_applied(batch_index_);
  for (const Term term : batch.terms_started) output_.on_term_started(term);
  // This must precede Complete, which would otherwise resume the requests that wait for the alarm.
  if (!batch.raise_no_space.empty()) output_.raise_no_space(std::move(batch.raise_no_space));
  const std::vector<WaitList::SlowCall> slow = options_.wait_list->Complete(batch.results);
  if (new_term && output_.on_term_applied) output_.on_term_applied(batch_term_);
  options_.read_index->OnApplied(batch_index_);
  wakeups_.reset();
  if (batch.compacted) output_.on_compaction();
  if (batch.cluster_version_set) options_.snapshots->OnClusterVersion();
  options_.snapshots->OnCommitted(batch_index_, batch_term_, std::exchange(batch_bytes_, 0));
  if (!slow.empty()) trace_.Write(batch.results, slow, *options_.clock);
}

}  // namespace kvorum::server
