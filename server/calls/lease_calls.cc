#include "server/calls/lease_calls.h"

#include <atomic>
#include <memory>
#include <utility>

#include "base/failpoint/failpoint.h"
#include "server/metrics.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

// Returns true if another attempt may succeed once the leadership has settled.
bool IsLeadershipError(Error error) {
  return error == Error::kNoLeader || error == Error::kNotPrimaryLessor ||
         error == Error::kLeaderChanged;
}

}  // namespace

Error LeaseCalls::NotLeader() const {
  return deps_.raft->leader() == raft::kNone ? Error::kNoLeader : Error::kNotPrimaryLessor;
}

// ---- Forwarding to the leader -------------------------------------------------------------------

void LeaseCalls::Retry(ClientRequest request) {
  if (HasStopped()) return ResumeOne(request.waiter, Error::kStopped);
  if (deps_.clock->Now() + kForwardInterval >= request.deadline) {
    const bool leaderless = deps_.raft->leader() == raft::kNone;
    return ResumeOne(request.waiter, leaderless ? Error::kNoLeader : Error::kTimeout);
  }
  deps_.delayed->After(kForwardInterval, std::move(request.restart));
}

template <typename T, typename Send, typename Take>
void LeaseCalls::Forward(ClientRequest request, Send send, Take take) {
  if (HasStopped()) return ResumeOne(request.waiter, Error::kStopped);
  const std::optional<MemberInfo> leader = deps_.membership->Find(deps_.raft->leader());
  if (!leader) return Retry(std::move(request));
  const Duration timeout = request.deadline - deps_.clock->Now();
  const uint64_t attempt = Track({.leader = leader->id, .request = std::move(request)});
  send(leader->peer_urls, timeout, [this, attempt, take](const peer::Response<T>& response) {
    std::optional<ClientRequest> waiting = Untrack(attempt);
    if (!waiting) return;
    const bool gone = response.error == Error::kLeaseNotFound;
    if ((response.error != Error::kOk && !gone) || IsRemoved()) return Retry(*std::move(waiting));
    if (!gone) take(response.value);
    ResumeOne(waiting->waiter, Error::kOk);
  });
}

uint64_t LeaseCalls::Track(Forwarded forwarded) {
  absl::ReleasableMutexLock lock(&mutex_);
  const uint64_t attempt = ++last_attempt_;
  forwarded_.emplace(attempt, std::move(forwarded));
  const bool scheduled = std::exchange(check_scheduled_, true);
  lock.Release();
  if (!scheduled) deps_.delayed->After(kForwardInterval, [this] { CheckForwarded(); });
  return attempt;
}

std::optional<LeaseCalls::ClientRequest> LeaseCalls::Untrack(uint64_t attempt) {
  absl::MutexLock lock(&mutex_);
  auto node = forwarded_.extract(attempt);
  if (node.empty()) return std::nullopt;
  return std::move(node.mapped().request);
}

void LeaseCalls::CheckForwarded() {
  if (deps_.delayed->closed()) return;  // Peers::Stop completes the requests.
  const MemberId leader = deps_.raft->leader();
  std::vector<ClientRequest> stale;
  absl::ReleasableMutexLock lock(&mutex_);
  std::erase_if(forwarded_, [&](const auto& entry) {
    if (leader == raft::kNone || leader == entry.second.leader) return false;
    stale.push_back(entry.second.request);
    return true;
  });
  const bool again = check_scheduled_ = !forwarded_.empty();
  lock.Release();
  if (again) deps_.delayed->After(kForwardInterval, [this] { CheckForwarded(); });
  for (const ClientRequest& request : stale) request.restart();
}

LeaseCalls::ClientRequest LeaseCalls::RenewRequest(LeaseId id, TimePoint deadline,
                                                   LeaseRenewWaiter* waiter) {
  return {deadline, waiter, std::bind_front(&LeaseCalls::Renew, this, id, deadline, waiter)};
}

LeaseCalls::ClientRequest LeaseCalls::TimeToLiveRequest(LeaseId id, bool with_keys,
                                                        TimePoint deadline,
                                                        LeaseTimeToLiveWaiter* waiter) {
  return {deadline, waiter,
          std::bind_front(&LeaseCalls::TimeToLive, this, id, with_keys, deadline, waiter)};
}

void LeaseCalls::Renew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) {
  if (ServesLocally()) {
    return StartRenewal({.id = id, .waiter = waiter, .deadline = deadline, .may_retry = true});
  }
  const auto send = [&](const Peers::Urls& urls, Duration timeout, auto done) {
    deps_.peers->RenewLease(urls, id, timeout, std::move(done));
  };
  const auto take = [waiter](int64_t ttl_seconds) { waiter->ttl_seconds = ttl_seconds; };
  Forward<int64_t>(RenewRequest(id, deadline, waiter), send, take);
}

void LeaseCalls::TimeToLive(LeaseId id, bool with_keys, TimePoint deadline,
                            LeaseTimeToLiveWaiter* waiter) {
  if (ServesLocally()) {
    return StartLookup(
        {.id = id, .with_keys = with_keys, .waiter = waiter, .retry_until = deadline});
  }
  const auto send = [&](const Peers::Urls& urls, Duration timeout, auto done) {
    deps_.peers->LeaseTimeToLive(urls, id, with_keys, timeout, std::move(done));
  };
  const auto take = [waiter](const peer::LeaseTtl& response) {
    waiter->result = {.ttl_seconds = response.ttl_seconds,
                      .granted_ttl_seconds = response.granted_ttl_seconds,
                      .keys = response.keys};
  };
  Forward<peer::LeaseTtl>(TimeToLiveRequest(id, with_keys, deadline, waiter), send, take);
}

// ---- Serving locally ----------------------------------------------------------------------------

void LeaseCalls::RenewHere(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter) {
  StartRenewal({.id = id, .waiter = waiter, .deadline = deadline});
}

bool LeaseCalls::MayRenewUnconfirmed(TimePoint now) const {
  if (!deps_.raft->active(now)) return false;
  // The last quarter of the successor's extension is a margin for clock drift.
  return deps_.raft->sole_voter_read_point() ||
         deps_.raft->confirmed_at() >= now - deps_.election_timeout * 3 / 4;
}

void LeaseCalls::StartRenewal(const Renewal& renewal) {
  if (!deps_.raft->is_leader()) return Finish(renewal, NotLeader());
  if (MayRenewUnconfirmed(deps_.clock->Now())) {
    return FAILPOINT_ASIDE(beforeCheckpointInLeaseRenew, [this, renewal] { Continue(renewal); });
  }
  Waiter* const waiter = NewInternalWait([this, renewal](Error error) {
    // Without a response, the client would not try another member and would lose its lease.
    if (error == Error::kDeadlineExceeded || error == Error::kTimeout) {
      return ResumeOne(renewal.waiter, NotLeader());
    }
    if (error != Error::kOk || !deps_.raft->is_leader()) {
      return Finish(renewal, Error::kNotPrimaryLessor);
    }
    FAILPOINT_ASIDE(beforeCheckpointInLeaseRenew, [this, renewal] { Continue(renewal); });
  });
  deps_.join_read_round(renewal.deadline, waiter, ReadIndexQueue::Until::kConfirmed);
}

void LeaseCalls::Finish(const Renewal& renewal, Error error, int64_t ttl_seconds) {
  if (IsRemoved()) return ResumeOne(renewal.waiter, Error::kStopped);
  if (renewal.may_retry && IsLeadershipError(error)) {
    return Retry(RenewRequest(renewal.id, renewal.deadline, renewal.waiter));
  }
  renewal.waiter->ttl_seconds = ttl_seconds;
  ResumeOne(renewal.waiter, error);
}

void LeaseCalls::Continue(Renewal renewal) {
  using Outcome = LeaseRenewResult::Outcome;
  if (!deps_.fast_keep_alive && !renewal.applied && ApplyIsBehind()) return WaitApplied(renewal);
  const LeaseRenewResult result = renewal.checkpointed ? deps_.lessor->RenewAsIs(renewal.id, [] {})
                                                       : deps_.lessor->Renew(renewal.id, [] {});
  switch (result.outcome) {
    case Outcome::kRenewed:
      leases_renewed_total.Add();
      return Finish(renewal, Error::kOk, result.ttl_seconds);
    case Outcome::kExpired:
      return WaitRevoked(renewal);
    case Outcome::kCheckpointed:
      return ClearCheckpoint(renewal);
    case Outcome::kNotPrimary:
      return Finish(renewal, NotLeader());
    case Outcome::kNotFound:
      return renewal.applied ? Finish(renewal, Error::kOk) : WaitApplied(renewal);
  }
}

// The revocation needs the disk, so it races with the deadline. Calling the lessor a second time
// saves ordinary renewals the shared state.
void LeaseCalls::WaitRevoked(Renewal renewal) {
  renewal.applied = true;  // A revocation is final, so pending entries do not matter.
  const auto waiting = std::make_shared<std::atomic<bool>>(true);
  const auto resume = [this, renewal, waiting] {
    if (waiting->exchange(false)) Continue(renewal);
  };
  if (deps_.lessor->Renew(renewal.id, resume).outcome != LeaseRenewResult::Outcome::kExpired) {
    return resume();
  }
  deps_.delayed->After(renewal.deadline - deps_.clock->Now(), [this, renewal, waiting] {
    if (!waiting->exchange(false)) return;
    Finish(renewal, deps_.delayed->closed() ? Error::kStopped : Error::kTimeout);
  });
}

// An unknown lease may have been granted by an entry that this member has not yet applied.
void LeaseCalls::WaitApplied(Renewal renewal) {
  renewal.applied = true;
  WhenApplied([this, renewal](Error error) {
    error == Error::kOk ? Continue(renewal) : Finish(renewal, error);
  });
}

void LeaseCalls::WhenApplied(std::function<void(Error)> done) {
  if (deps_.raft->sole_voter_read_point() && !ApplyIsBehind()) return done(Error::kOk);
  Waiter* const waiter = NewInternalWait([this, done = std::move(done)](Error error) {
    if (error != Error::kDeadlineExceeded) return done(error);
    done(deps_.raft->is_leader() ? Error::kTimeoutWaitAppliedIndex : NotLeader());
  });
  deps_.join_read_round(deps_.clock->Now() + kApplyWait, waiter, ReadIndexQueue::Until::kApplied);
}

// Clears the checkpoint so that a later leader counts from the full TTL again. If that fails, the
// lease is renewed only for its checkpointed remaining TTL, which the response reports.
void LeaseCalls::ClearCheckpoint(Renewal renewal) {
  renewal.checkpointed = true;
  etcdserverpb::InternalRaftRequest request;
  request.mutable_lease_checkpoint()->add_checkpoints()->set_id(renewal.id.value());
  deps_.proposer->ProposeInternal(std::move(request),
                                  [this, renewal](Error) { Continue(renewal); });
}

void LeaseCalls::TimeToLiveHere(LeaseId id, bool with_keys, LeaseTimeToLiveWaiter* waiter) {
  StartLookup({.id = id, .with_keys = with_keys, .waiter = waiter, .retry_until = std::nullopt});
}

void LeaseCalls::StartLookup(const Lookup& lookup) {
  if (!deps_.raft->is_leader()) return Finish(lookup, NotLeader());
  WhenApplied([this, lookup](Error error) {
    if (error != Error::kOk) return Finish(lookup, error);
    FAILPOINT_ASIDE(beforeLookupWhenLeaseTimeToLive, [this, lookup] { FindLease(lookup); });
  });
}

void LeaseCalls::FindLease(const Lookup& lookup) {
  if (!deps_.raft->is_leader()) return Finish(lookup, NotLeader());
  // Until its promotion, a new leader may lack a grant that the former leader has acknowledged.
  if (!deps_.lessor->primary()) return Finish(lookup, Error::kLeaderChanged);
  const std::optional<LeaseInfo> lease = deps_.lessor->Find(lookup.id, /*with_keys=*/false);
  if (!lease) return Finish(lookup, Error::kOk);
  if (!lease->primary) return Finish(lookup, Error::kLeaderChanged);
  lookup.waiter->result = {.ttl_seconds = lease->remaining_seconds,
                           .granted_ttl_seconds = lease->granted_ttl_seconds,
                           .keys = {}};
  if (!lookup.with_keys) return Finish(lookup, Error::kOk);
  // This thread may be the Raft loop, or the one that serves the renewals of other members, so it
  // copies the keys only if one step suffices.
  KeyCursor cursor;
  std::vector<std::string> keys;
  if (lease->key_count <= kLeaseKeysPerStep) deps_.lessor->NextKeys(lookup.id, &cursor, &keys);
  if (cursor.done) {
    lookup.waiter->result.keys = std::move(keys);
    return Finish(lookup, Error::kOk);
  }
  const auto add_keys = [this, lookup] {
    lookup.waiter->result.keys = deps_.lessor->Keys(lookup.id);
    Finish(lookup, Error::kOk);
  };
  if (!deps_.run_on_read_pool(add_keys)) Finish(lookup, Error::kTooManyRequests);
}

void LeaseCalls::Finish(const Lookup& lookup, Error error) {
  if (IsRemoved()) return ResumeOne(lookup.waiter, Error::kStopped);
  if (!lookup.retry_until || !IsLeadershipError(error)) return ResumeOne(lookup.waiter, error);
  Retry(TimeToLiveRequest(lookup.id, lookup.with_keys, *lookup.retry_until, lookup.waiter));
}

}  // namespace kvorum::server
