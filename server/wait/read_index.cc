#include "server/wait/read_index.h"

#include <algorithm>

#include "server/metrics.h"

namespace kvorum::server {

void ReadIndexQueue::Finish(const Batch& batch, Error error) {
  std::vector<Waiter*> waiters;
  waiters.reserve(batch.size());
  for (const Read& read : batch) {
    read.waiter->error = error;
    waiters.push_back(read.waiter);
  }
  ResumeAll(waiters);
}

template <typename F>
void ReadIndexQueue::ForEachBatch(F f) {
  f(next_);
  f(requesting_);
  for (auto& [round, batch] : confirmed_) f(batch);
}

ReadIndexQueue::Added ReadIndexQueue::Add(TimePoint deadline, Waiter* waiter, Until until) {
  {
    Arrivals& arrivals = arrivals_.local();
    absl::MutexLock lock(&arrivals.mutex);
    if (closed_.load()) return Added::kClosed;
    arrivals.reads.push_back({.waiter = waiter, .deadline = deadline, .until = until});
  }
  if (arrived_.load() || arrived_.exchange(true)) return Added::kQueued;
  // While a round is running, the loop checks the queue again when that round ends.
  return running_.load() ? Added::kQueued : Added::kWakeRaft;
}

void ReadIndexQueue::CollectArrivals() {
  const size_t known = next_.size();
  arrivals_.ForEachInUse([this](Arrivals& arrivals) {
    mutex_.AssertHeld();
    absl::MutexLock lock(&arrivals.mutex);
    next_.insert(next_.end(), arrivals.reads.begin(), arrivals.reads.end());
    arrivals.reads.clear();
  });
  for (size_t i = known; i < next_.size(); ++i) {
    earliest_deadline_ = std::min(earliest_deadline_, next_[i].deadline);
  }
}

void ReadIndexQueue::EndRound() {
  requested_ids_.clear();
  running_.store(false);
}

bool ReadIndexQueue::Abandon(Waiter* waiter) {
  absl::MutexLock lock(&mutex_);
  CollectArrivals();
  bool found = false;
  ForEachBatch([&](Batch& batch) {
    found |= std::erase_if(batch, [&](const Read& r) { return r.waiter == waiter; }) > 0;
  });
  return found;
}

bool ReadIndexQueue::StartRound(TimePoint now, uint64_t next_id, bool retry_now) {
  absl::MutexLock lock(&mutex_);
  if (!running_.load()) {
    if (arrived_.load() && arrived_.exchange(false)) CollectArrivals();
    if (next_.empty()) return false;
    running_.store(true);
    requesting_.swap(next_);
    round_deadline_ = now + round_timeout_;
  } else if (now < retry_at_ && !retry_now) {
    return false;
  }
  requested_ids_.push_back(next_id);
  retry_at_ = now + kRetryInterval;
  return true;
}

void ReadIndexQueue::OnResponse(uint64_t id, Index index) {
  Batch done;
  {
    absl::MutexLock lock(&mutex_);
    if (std::find(requested_ids_.begin(), requested_ids_.end(), id) == requested_ids_.end()) return;
    EndRound();
    Batch& waiting = confirmed_[{index, round_deadline_}];
    for (const Read& read : requesting_)
      (read.until == Until::kApplied ? waiting : done).push_back(read);
    requesting_.clear();
    TakeApplied(applied_, &done);
  }
  Finish(done, Error::kOk);
}

void ReadIndexQueue::OnLeaderChange() {
  absl::MutexLock lock(&mutex_);
  requested_ids_.clear();
  retry_at_ = TimePoint::min();
}

void ReadIndexQueue::OnApplyStalled(Error error) {
  Batch failed;
  {
    absl::MutexLock lock(&mutex_);
    CollectArrivals();
    ForEachBatch([&](Batch& batch) {
      std::erase_if(batch, [&](const Read& read) {
        if (read.until == Until::kApplied) failed.push_back(read);
        return read.until == Until::kApplied;
      });
    });
    if (requesting_.empty()) EndRound();  // The next read must wake the raft loop.
  }
  if (!failed.empty()) read_indexes_failed_total.Add();
  Finish(failed, error);
}

void ReadIndexQueue::Expire(TimePoint now) {
  Batch late;
  Batch timed_out;
  {
    absl::MutexLock lock(&mutex_);
    if (running_.load() && now >= round_deadline_) {
      EndRound();
      timed_out.swap(requesting_);
    }
    CollectArrivals();
    if (now >= earliest_deadline_) {
      earliest_deadline_ = TimePoint::max();
      ForEachBatch([&](Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        std::erase_if(batch, [&](const Read& read) {
          if (read.deadline <= now) late.push_back(read);
          return read.deadline <= now;
        });
        for (const Read& read : batch) {
          earliest_deadline_ = std::min(earliest_deadline_, read.deadline);
        }
      });
    }
    while (!confirmed_.empty() && now >= confirmed_.begin()->first.second) {
      const auto round = confirmed_.extract(confirmed_.begin());
      timed_out.insert(timed_out.end(), round.mapped().begin(), round.mapped().end());
    }
  }
  if (!timed_out.empty()) {
    slow_read_indexes_total.Add();
    read_indexes_failed_total.Add();
  }
  Finish(late, Error::kDeadlineExceeded);
  Finish(timed_out, Error::kTimeout);
}

void ReadIndexQueue::TakeApplied(Index applied, Batch* done) {
  const auto last = confirmed_.upper_bound({applied, TimePoint::max()});
  for (auto it = confirmed_.begin(); it != last; ++it) {
    done->insert(done->end(), it->second.begin(), it->second.end());
  }
  confirmed_.erase(confirmed_.begin(), last);
}

void ReadIndexQueue::OnApplied(Index applied) {
  Batch done;
  {
    absl::MutexLock lock(&mutex_);
    applied_ = applied;
    TakeApplied(applied, &done);
  }
  Finish(done, Error::kOk);
}

void ReadIndexQueue::Close(Error error) {
  Batch all;
  {
    absl::MutexLock lock(&mutex_);
    closed_.store(true);
    CollectArrivals();
    ForEachBatch([&](Batch& batch) { all.insert(all.end(), batch.begin(), batch.end()); });
    next_.clear();
    requesting_.clear();
    EndRound();
    confirmed_.clear();
  }
  Finish(all, error);
}

}  // namespace kvorum::server
