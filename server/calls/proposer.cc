#include "server/calls/proposer.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "server/apply/compaction_claim.h"
#include "server/apply/screening.h"

namespace kvorum::server {
namespace {

bool IsServed(RequestKind kind) {
  return kind != RequestKind::kNone && kind != RequestKind::kRange &&
         kind != RequestKind::kWithoutEffect;
}

// With authentication enabled, a request without a user would be rejected when it is applied.
void SignAsRoot(const AuthStore& auth, etcdserverpb::InternalRaftRequest* request) {
  if (!auth.enabled()) return;
  request->mutable_header()->set_username(std::string(kRootName));
  request->mutable_header()->set_auth_revision(auth.revision());
}

etcdserverpb::InternalRaftRequest NoSpaceRequest(etcdserverpb::AlarmRequest::AlarmAction action,
                                                 MemberId member) {
  etcdserverpb::InternalRaftRequest request;
  etcdserverpb::AlarmRequest* const alarm = request.mutable_alarm();
  alarm->set_action(action);
  alarm->set_memberid(member.value());
  alarm->set_alarm(etcdserverpb::NOSPACE);
  return request;
}

}  // namespace

TimePoint Proposer::LatestDeadline() const {
  return deps_.clock->Now() + deps_.config->request_timeout();
}

bool Proposer::RefusedForSpace(const etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                               TimePoint deadline, ProposalWaiter* waiter) {
  if (deps_.quota->Fits(request, kind)) return false;
  LOG_WARN("message exceeded backend quota; raising alarm");
  etcdserverpb::InternalRaftRequest alarm =
      NoSpaceRequest(etcdserverpb::AlarmRequest::ACTIVATE, deps_.self);
  Submit(alarm, RequestKind::kAlarm, deadline, waiter, {.error_override = Error::kNoSpace});
  return true;
}

bool Proposer::TakeClaimExemption(const etcdserverpb::InternalRaftRequest& request) {
  if (!deps_.config->reclaims_space || !IsCompactionClaim(request)) return false;
  const TimePoint now = deps_.clock->Now();
  TimePoint next = next_claim_exemption_.load();
  return now >= next &&
         next_claim_exemption_.compare_exchange_strong(next, now + kClaimExemptionInterval);
}

void Proposer::Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed,
                      TimePoint deadline, ProposalWaiter* waiter) {
  if (!RefusedForSpace(request, KindOf(request), deadline, waiter)) ResumeOne(waiter, malformed);
}

void Proposer::Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request,
                       TimePoint deadline, ProposalWaiter* waiter) {
  const Error refusal = WriteRefusal(deps_.raft->facts(), waiter->is_cleanup);
  if (refusal != Error::kOk) return ResumeOne(waiter, refusal);
  const RequestKind kind = KindOf(*request);
  const bool exempt = TakeClaimExemption(*request);
  if (!exempt && RefusedForSpace(*request, kind, deadline, waiter)) return;
  // Every entry in the Raft log must be applied, so unsupported kinds must not be proposed.
  if (!IsServed(kind)) return ResumeOne(waiter, Error::kUnimplemented);
  const int64_t cost = exempt ? 0 : SpaceCost(*request, kind);
  if (deps_.space_guard->Refuses(cost)) return ResumeOne(waiter, Error::kNoSpace);
  // A member that applies nothing lags by any amount, and other clients wait for the cleanup.
  const bool overloaded = !waiter->is_cleanup && Overloaded(*request);
  if (overloaded || (cost > 0 && deps_.memory->Refuses())) {
    return ResumeOne(waiter, Error::kTooManyRequests);
  }
  const Error screened = ScreenClientRequest(request.get(), *deps_.state);
  if (screened != Error::kOk) return ResumeOne(waiter, screened);
  Submit(*request, kind, deadline, waiter, {.suspend_no_space = exempt});
}

bool Proposer::Overloaded(const etcdserverpb::InternalRaftRequest& request) const {
  const bool priority = deps_.config->priority_request && request.has_lease_revoke();
  const uint64_t lag_max = priority ? kMaxPriorityApplyLag : kMaxApplyLag;
  return deps_.raft->committed().value() > deps_.apply->applied().value() + lag_max;
}

void Proposer::ProposeInternal(etcdserverpb::InternalRaftRequest request, OnDone done) {
  // An outvoted member whose log conflicts with the leader's never applies its own attributes.
  // kOutvoted lets the publisher open the client port, once the replay of the WAL is complete.
  if (request.has_cluster_member_attr_set()) {
    done = [this, done = std::move(done)](Error error) {
      if (error == Error::kOk || error == Error::kStopped || !deps_.raft->facts().outvoted ||
          deps_.apply->applied() < deps_.raft->committed()) {
        return done(error);
      }
      deps_.auth->tokens().InvalidateAll();  // The tokens of replayed logins may have expired.
      done(Error::kOutvoted);
    };
  }
  SignAsRoot(*deps_.auth, &request);
  Submit(request, KindOf(request), TimePoint::max(), NewInternalProposal(std::move(done)), {});
}

void Proposer::ProposeAsLeader(Term term, etcdserverpb::InternalRaftRequest request, OnDone done) {
  SignAsRoot(*deps_.auth, &request);
  Submit(request, KindOf(request), TimePoint::max(), NewInternalProposal(std::move(done)),
         {.required_leader_term = term});
}

void Proposer::RaiseNoSpace(const std::vector<uint64_t>& ids) {
  if (deps_.alarms->Any(etcdserverpb::NOSPACE)) return;
  LOG_WARN("message exceeded backend quota; raising alarm");
  etcdserverpb::InternalRaftRequest alarm =
      NoSpaceRequest(etcdserverpb::AlarmRequest::ACTIVATE, deps_.self);
  ProposalWaiter* const own = NewInternalProposal([](Error) {});
  Submit(alarm, RequestKind::kAlarm, TimePoint::max(), own, {});
  for (const uint64_t id : ids) {
    deps_.wait_list->Redirect(id, alarm.header().id(), Error::kNoSpace);
  }
}

void Proposer::Submit(etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                      TimePoint deadline, ProposalWaiter* waiter, const SubmitOptions& how) {
  const uint64_t id = deps_.request_ids->Next();
  request.mutable_header()->set_id(id);
  std::optional<std::string> data = TrySerialize(request);
  if (!data || data->size() > deps_.config->max_request_bytes) {
    ObserveRequest(OperationOf(kind), /*success=*/false, Duration::zero());
    return ResumeOne(waiter, Error::kRequestTooLarge);
  }
  deadline = std::min(deadline, LatestDeadline());
  // The waiter may be gone once it is in the wait list. An alarm that it waits for is not its own.
  const std::shared_ptr<const Caller> caller =
      how.error_override == Error::kOk ? waiter->caller : nullptr;
  if (!deps_.wait_list->Add(id, deadline, waiter, how.error_override, OperationOf(kind))) {
    return ResumeOne(waiter, Error::kStopped);
  }
  const size_t bytes = data->size();
  Proposal proposal{.request_id = id,
                    .deadline = deadline,
                    .data = SharedBytes(*std::move(data)),
                    .required_leader_term = how.required_leader_term};
  ProposalGate* const gate = deps_.extensions->gate();
  if (gate == nullptr) {
    Enqueue(std::move(proposal), how);
    return;
  }
  gate->OnPropose(request, caller, bytes, deadline,
                  [this, how, proposal = std::move(proposal)](Error error) {
                    if (error == Error::kOk) return Enqueue(proposal, how);
                    deps_.wait_list->Fail(proposal.request_id, error);
                    return false;
                  });
}

bool Proposer::Enqueue(Proposal proposal, const SubmitOptions& how) {
  const uint64_t id = proposal.request_id;
  const bool queued = how.suspend_no_space ? EnqueueWithoutAlarm(std::move(proposal))
                                           : deps_.raft->Propose(std::move(proposal));
  if (!queued) deps_.wait_list->Fail(id, Error::kTooManyRequests);
  return queued;
}

bool Proposer::EnqueueWithoutAlarm(Proposal proposal) {
  std::vector<etcdserverpb::AlarmMember> alarms = deps_.alarms->Get(etcdserverpb::NOSPACE);
  if (alarms.size() > kMaxSuspendedAlarms) alarms.clear();
  if (!alarms.empty()) {
    LOG_INFO("admitting the API server's compaction during the NOSPACE alarm");
  }
  std::vector<Proposal> sequence;
  // Nothing waits for these entries, and together they change nothing, so they bypass the gate.
  const auto add_for_each_alarm = [&, deadline = proposal.deadline](auto action) {
    for (const etcdserverpb::AlarmMember& alarm : alarms) {
      auto request = NoSpaceRequest(action, MemberId(alarm.memberid()));
      SignAsRoot(*deps_.auth, &request);
      request.mutable_header()->set_id(deps_.request_ids->Next());
      sequence.push_back({.request_id = request.header().id(),
                          .deadline = deadline,
                          .data = SharedBytes(SerializeBounded(request))});
    }
  };
  add_for_each_alarm(etcdserverpb::AlarmRequest::DEACTIVATE);
  sequence.push_back(std::move(proposal));
  add_for_each_alarm(etcdserverpb::AlarmRequest::ACTIVATE);
  return deps_.raft->ProposeTogether(std::move(sequence));
}

}  // namespace kvorum::server
