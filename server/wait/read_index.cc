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
  for (Round& round : running_) f(round.reads);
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
  // The loop checks the queue again whenever a round ends.
  return next_start_.load() == kAfterARound ? Added::kQueued : Added::kWakeRaft;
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

void ReadIndexQueue::UpdateNextStart() {
  if (running_.empty()) {
    next_start_.store(kAtOnce);
  } else if (!round_trip_.distant() || running_.size() >= kMaxRounds) {
    next_start_.store(kAfterARound);
  } else {
    next_start_.store(last_start_ +
                      std::max(kMinStartInterval, round_trip_.shortest() / kRoundsPerRoundTrip));
  }
}

TimePoint ReadIndexQueue::due() const {
  const TimePoint start = next_start_.load();
  return start != kAtOnce && arrived_.load() ? start : TimePoint::max();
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
  const bool may_start = now >= next_start_.load();
  if (may_start && arrived_.load() && arrived_.exchange(false)) CollectArrivals();
  if (may_start && !next_.empty()) {
    running_.push_back(
        {.reads = std::exchange(next_, {}), .deadline = now + round_timeout_, .requests = {}});
    last_start_ = now;
    UpdateNextStart();
  } else if (running_.empty() || (now < retry_at_ && !retry_now)) {
    return false;
  }
  running_.back().requests.push_back({.id = next_id, .sent_at = now});
  retry_at_ = now + kRetryInterval;
  return true;
}

void ReadIndexQueue::OnResponse(TimePoint now, uint64_t id, Index index) {
  Batch done;
  {
    absl::MutexLock lock(&mutex_);
    const auto answered = std::ranges::find_if(running_, [id](const Round& round) {
      return std::ranges::contains(round.requests, id, &Request::id);
    });
    if (answered == running_.end()) return;
    round_trip_.Add(std::ranges::find(answered->requests, id, &Request::id)->sent_at, now);
    for (auto round = running_.begin(); round <= answered; ++round) {
      Batch& waiting = index <= applied_ ? done : confirmed_[{index, round->deadline}];
      for (const Read& read : round->reads) {
        (read.until == Until::kApplied ? waiting : done).push_back(read);
      }
    }
    running_.erase(running_.begin(), answered + 1);
    UpdateNextStart();
  }
  Finish(done, Error::kOk);
}

void ReadIndexQueue::OnLeaderChange() {
  absl::MutexLock lock(&mutex_);
  for (Round& round : running_) round.requests.clear();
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
    std::erase_if(running_, [](const Round& round) { return round.reads.empty(); });
    UpdateNextStart();  // The next read must wake the raft loop.
  }
  if (!failed.empty()) read_indexes_failed_total.Add();
  Finish(failed, error);
}

void ReadIndexQueue::Expire(TimePoint now) {
  Batch late;
  Batch timed_out;
  {
    absl::MutexLock lock(&mutex_);
    while (!running_.empty() && now >= running_.front().deadline) {
      timed_out.append_range(running_.front().reads);
      running_.erase(running_.begin());
      UpdateNextStart();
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
    std::erase_if(confirmed_, [&](const auto& round) {
      const TimePoint deadline = round.first.second;
      if (now >= deadline) timed_out.append_range(round.second);
      return now >= deadline;
    });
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
    running_.clear();
    UpdateNextStart();
    confirmed_.clear();
  }
  Finish(all, error);
}

}  // namespace kvorum::server
