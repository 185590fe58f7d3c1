#include "server/wait/wait_list.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "server/wait/internal_call.h"
#include "server/wait/txn_receipt.h"
#include "server/wait/write_steps.h"

namespace kvorum::server {

void WaitList::Insert(uint64_t id, const Entry& entry) {
  entry.waiter->request_id = id;
  earliest_deadline_ = std::min(earliest_deadline_, entry.deadline);
  entries_.emplace(id, entry);
}

bool WaitList::Add(uint64_t id, TimePoint deadline, ProposalWaiter* waiter, Error error_override,
                   Operation operation, OwnRemoval own_removal) {
  const TimePoint now = clock_.Now();
  absl::MutexLock lock(&mutex_);
  if (closed_) return false;
  if (!waiter->receipt.expired()) receipts_.emplace(id, waiter->receipt);
  Insert(id, {.waiter = waiter,
              .deadline = deadline,
              .error_override = error_override,
              .operation = operation,
              .own_removal = own_removal,
              .since = now});
  return true;
}

bool WaitList::Contains(uint64_t id) const {
  absl::MutexLock lock(&mutex_);
  return entries_.contains(id) || (!receipts_.empty() && receipts_.contains(id));
}

bool WaitList::HasWaiter(uint64_t id) const {
  absl::MutexLock lock(&mutex_);
  return entries_.contains(id);
}

bool WaitList::IsWanted(uint64_t id) const {
  std::shared_ptr<const Requester> requester;
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end() || found->second.deadline <= clock_.Now()) return false;
    requester = found->second.waiter->requester.lock();
  }
  return requester == nullptr || !requester->cancelled();  // It takes the connection's lock.
}

std::shared_ptr<const Caller> WaitList::CallerOf(uint64_t id) const {
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : found->second.waiter->caller;
}

void WaitList::RecordReceipt(const Result& result) {
  const auto node = receipts_.extract(result.id);
  if (node.empty()) return;
  const auto* const txn = std::get_if<etcdserverpb::TxnResponse>(&result.response);
  const std::shared_ptr<TxnReceipt> receipt = node.mapped().lock();
  if (receipt != nullptr && txn != nullptr && txn->succeeded()) receipt->Record(*txn);
}

void WaitList::RecordReceipts(const std::vector<Result>& results) {
  absl::MutexLock lock(&mutex_);
  for (const Result& result : results) RecordReceipt(result);
}

namespace {

void RecordResponse(const ApplyResponse& response, WaitList::SlowCall* call) {
  std::visit(
      [call](const auto& message) {
        using Message = std::decay_t<decltype(message)>;
        if constexpr (!std::is_same_v<Message, std::monostate>) {
          call->revision = message.header().revision();
        }
        if constexpr (std::is_same_v<Message, etcdserverpb::TxnResponse>) {
          call->responses = message.responses_size();
        }
      },
      response);
}

}  // namespace

std::vector<WaitList::SlowCall> WaitList::Complete(std::vector<Result>& results) {
  std::vector<Waiter*> done;
  std::vector<SlowCall> slow;
  std::vector<std::pair<Index, WriteTimes*>> traced;
  WriteSteps steps;
  const TimePoint now = clock_.Now();
  {
    absl::MutexLock lock(&mutex_);
    for (Result& result : results) {
      if (!receipts_.empty()) RecordReceipt(result);
      const auto [first, last] = entries_.equal_range(result.id);
      for (auto it = first; it != last; ++it) {
        ProposalWaiter* const waiter = it->second.waiter;
        waiter->error =
            it->second.error_override != Error::kOk ? it->second.error_override : result.error;
        const Duration took = now - it->second.since;
        if (waiter->error == Error::kOk) {
          if (took > kSlow) {
            slow.push_back({.result = static_cast<size_t>(&result - results.data()),
                            .since = it->second.since,
                            .until = now,
                            .caller = waiter->caller});
            RecordResponse(result.response, &slow.back());
          }
          waiter->response = std::move(result.response);
        }
        if (waiter->times != nullptr) {
          *waiter->times = {.waits = it->second.since,
                            .apply_begun = result.begun,
                            .apply_ended = result.ended,
                            .done = now};
          traced.emplace_back(result.index, waiter->times);
        }
        // Any request that went through the Raft log counts as a success, even if it was rejected.
        ObserveRequest(it->second.operation, /*success=*/true, took);
        // Internal proposals are not client writes. The first one waits for a quorum at startup.
        if (!IsInternalProposal(*waiter))
          steps.Add(it->second.since, result.begun, result.ended, now);
        done.push_back(waiter);
      }
      entries_.erase(first, last);
    }
  }
  if (timeline_ != nullptr) {
    for (const auto& [index, times] : traced) timeline_->Fill(index, times);
  }
  ResumeAll(done);
  steps.AddToTotals();
  return slow;
}

void WaitList::CountFailure(const Entry& entry) const {
  proposals_failed_total.Add();
  ObserveRequest(entry.operation, /*success=*/false, clock_.Now() - entry.since);
}

void WaitList::Redirect(uint64_t from, uint64_t to, Error error_override) {
  absl::MutexLock lock(&mutex_);
  const auto [first, last] = entries_.equal_range(from);
  std::vector<Entry> moved;
  for (auto it = first; it != last; ++it) moved.push_back(it->second);
  entries_.erase(first, last);
  for (Entry& entry : moved) {
    if (entry.error_override == Error::kOk) entry.error_override = error_override;
    Insert(to, entry);
  }
}

void WaitList::Fail(uint64_t id, Error error) {
  std::vector<Waiter*> done;
  {
    absl::MutexLock lock(&mutex_);
    const auto [first, last] = entries_.equal_range(id);
    for (auto it = first; it != last; ++it) {
      it->second.waiter->error =
          it->second.error_override != Error::kOk ? it->second.error_override : error;
      CountFailure(it->second);
      done.push_back(it->second.waiter);
    }
    entries_.erase(first, last);
  }
  ResumeAll(done);
}

std::vector<WaitList::Entry> WaitList::TakeLate(TimePoint now) {
  std::vector<Entry> late;
  absl::MutexLock lock(&mutex_);
  if (now < earliest_deadline_) return late;
  earliest_deadline_ = TimePoint::max();
  std::erase_if(receipts_, [](const auto& receipt) { return receipt.second.expired(); });
  for (auto it = entries_.begin(); it != entries_.end();) {
    if (it->second.deadline > now) {
      earliest_deadline_ = std::min(earliest_deadline_, it->second.deadline);
      ++it;
      continue;
    }
    late.push_back(it->second);
    it = entries_.erase(it);
  }
  return late;
}

void WaitList::Expire(TimePoint now, const std::function<Error(TimePoint)>& error_of) {
  std::vector<Waiter*> done;
  for (const Entry& entry : TakeLate(now)) {
    entry.waiter->error =
        entry.error_override != Error::kOk ? entry.error_override : error_of(entry.since);
    CountFailure(entry);
    done.push_back(entry.waiter);
  }
  ResumeAll(done);
}

bool WaitList::Abandon(ProposalWaiter* waiter) {
  absl::MutexLock lock(&mutex_);
  const auto [first, last] = entries_.equal_range(waiter->request_id);
  for (auto it = first; it != last; ++it) {
    if (it->second.waiter != waiter) continue;
    CountFailure(it->second);
    entries_.erase(it);
    return true;
  }
  return false;
}

void WaitList::Reopen() {
  absl::MutexLock lock(&mutex_);
  closed_ = false;
}

void WaitList::Close(Error error, OwnRemoval keep) {
  {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
  }
  FailAll(error, keep);
}

void WaitList::FailAll(Error error, OwnRemoval keep) {
  std::vector<Waiter*> done;
  {
    absl::MutexLock lock(&mutex_);
    std::erase_if(entries_, [&](const auto& item) {
      const Entry& entry = item.second;
      if (keep == OwnRemoval::kYes && entry.own_removal == OwnRemoval::kYes) return false;
      entry.waiter->error = error;
      done.push_back(entry.waiter);
      return true;
    });
  }
  ResumeAll(done);
}

size_t WaitList::size() const {
  absl::MutexLock lock(&mutex_);
  return entries_.size();
}

}  // namespace kvorum::server
