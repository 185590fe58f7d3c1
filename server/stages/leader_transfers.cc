#include "server/stages/leader_transfers.h"

#include "base/log/log.h"

namespace kvorum::server {

Error LeaderTransfers::Refusal(MemberId target) const {
  if (deps_.leader() != deps_.self) return Error::kNotLeader;
  return deps_.is_voter(target) ? Error::kOk : Error::kBadLeaderTransferee;
}

// The request goes to Raft even if the target is already the leader, which then stays the leader.
void LeaderTransfers::Begin(MemberId target, TimePoint deadline, Waiter* waiter) {
  if (const Error error = Refusal(target); error != Error::kOk) return ResumeOne(waiter, error);
  LOG_INFO("leadership transfer starting", {"local-member-id", HexId(deps_.self)},
           {"current-leader-member-id", HexId(deps_.self)},
           {"transferee-member-id", HexId(target)});
  {
    absl::MutexLock lock(&mutex_);
    if (!closed_) {
      transfers_.push_back({.from = deps_.self,
                            .to = target,
                            .began = deps_.clock->Now(),
                            .deadline = deadline,
                            .waiter = waiter});
      waiter = nullptr;
    }
  }
  if (waiter != nullptr) return ResumeOne(waiter, Error::kStopped);
  deps_.transfer(target);
  RunSoon();
}

bool LeaderTransfers::Abandon(Waiter* waiter) {
  absl::MutexLock lock(&mutex_);
  return std::erase_if(transfers_, [&](const Transfer& t) { return t.waiter == waiter; }) > 0;
}

void LeaderTransfers::End(const std::function<bool(const Transfer&)>& over, Error error) {
  std::vector<Waiter*> ended;
  {
    absl::MutexLock lock(&mutex_);
    std::erase_if(transfers_, [&](const Transfer& transfer) {
      if (!over(transfer)) return false;
      transfer.waiter->error = error;
      ended.push_back(transfer.waiter);
      return true;
    });
  }
  ResumeAll(ended);
}

void LeaderTransfers::GiveUp(MemberId target) {
  End([target](const Transfer& transfer) { return transfer.to == target; },
      Error::kTimeoutLeaderTransfer);
}

void LeaderTransfers::Close(Error error) {
  {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
  }
  End([](const Transfer&) { return true; }, error);
}

TimePoint LeaderTransfers::Step(TimePoint now) {
  const MemberId leader = deps_.leader();
  const auto finished = [&](const Transfer& transfer) {
    if (transfer.to != leader) return false;
    LogFinished(transfer, now);
    return true;
  };
  End(finished, Error::kOk);
  End([now](const Transfer& transfer) { return transfer.deadline <= now; },
      Error::kTimeoutLeaderTransfer);
  absl::MutexLock lock(&mutex_);
  return transfers_.empty() ? TimePoint::max() : now + deps_.interval;
}

void LeaderTransfers::LogFinished(const Transfer& transfer, TimePoint now) const {
  LOG_INFO("leadership transfer finished", {"local-member-id", HexId(deps_.self)},
           {"old-leader-member-id", HexId(transfer.from)},
           {"new-leader-member-id", HexId(transfer.to)}, {"took", now - transfer.began});
}

}  // namespace kvorum::server
