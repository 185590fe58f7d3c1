#include "server/calls/proposer.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "server/apply/divergence.h"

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

}  // namespace

TimePoint Proposer::LatestDeadline() const {
  return parts_.clock->Now() + parts_.config->request_timeout();
}

etcdserverpb::InternalRaftRequest Proposer::NoSpaceAlarm() const {
  etcdserverpb::InternalRaftRequest request;
  etcdserverpb::AlarmRequest* const alarm = request.mutable_alarm();
  alarm->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm->set_memberid(parts_.self.value());
  alarm->set_alarm(etcdserverpb::NOSPACE);
  return request;
}

bool Proposer::RefusedForSpace(const etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                               TimePoint deadline, ProposalWaiter* waiter) {
  if (parts_.quota->Fits(request, kind)) return false;
  LOG_WARN("message exceeded backend quota; raising alarm");
  etcdserverpb::InternalRaftRequest alarm = NoSpaceAlarm();
  Submit(alarm, RequestKind::kAlarm, deadline, waiter, {.answer = Error::kNoSpace});
  return true;
}

void Proposer::Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed,
                      TimePoint deadline, ProposalWaiter* waiter) {
  if (!RefusedForSpace(request, KindOf(request), deadline, waiter)) ResumeOne(waiter, malformed);
}

void Proposer::Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request,
                       TimePoint deadline, ProposalWaiter* waiter) {
  const RequestKind kind = KindOf(*request);
  if (RefusedForSpace(*request, kind, deadline, waiter)) return;
  // Every entry in the Raft log must be applied, so unsupported kinds must not be proposed.
  if (!IsServed(kind)) return ResumeOne(waiter, Error::kUnimplemented);
  // On a full disk nothing can be applied, and the WAL needs the remaining space.
  const int64_t cost = SpaceCost(*request, kind);
  if (parts_.apply->disk_full() || parts_.room->Refuses(cost)) {
    return ResumeOne(waiter, Error::kNoSpace);
  }
  if (Overloaded(*request) || (cost > 0 && parts_.memory->Refuses())) {
    return ResumeOne(waiter, Error::kTooManyRequests);
  }
  // The normalized txn would be permitted, but the client must get etcd's result.
  if (kind == RequestKind::kTxn &&
      FindDivergence(*request, *parts_.auth, *parts_.lessor) == Divergence::kReversedRange) {
    return ResumeOne(waiter, Error::kPermissionDenied);
  }
  Normalize(request.get());
  Submit(*request, kind, deadline, waiter, {});
}

bool Proposer::Overloaded(const etcdserverpb::InternalRaftRequest& request) const {
  const bool priority = parts_.config->priority_request && request.has_lease_revoke();
  const uint64_t lag_max = priority ? kMaxPriorityApplyLag : kMaxApplyLag;
  return parts_.raft->committed().value() > parts_.apply->applied().value() + lag_max;
}

void Proposer::ProposeOwn(etcdserverpb::InternalRaftRequest request, OnDone done) {
  SignAsRoot(*parts_.auth, &request);
  Submit(request, KindOf(request), TimePoint::max(), NewOwnProposal(std::move(done)), {});
}

void Proposer::ProposeAsLeader(Term term, etcdserverpb::InternalRaftRequest request, OnDone done) {
  SignAsRoot(*parts_.auth, &request);
  Submit(request, KindOf(request), TimePoint::max(), NewOwnProposal(std::move(done)),
         {.leads_in = term});
}

void Proposer::RaiseNoSpace(const std::vector<uint64_t>& ids) {
  if (parts_.alarms->Any(etcdserverpb::NOSPACE)) return;
  LOG_WARN("message exceeded backend quota; raising alarm");
  etcdserverpb::InternalRaftRequest alarm = NoSpaceAlarm();
  ProposalWaiter* const own = NewOwnProposal([](Error) {});
  Submit(alarm, RequestKind::kAlarm, TimePoint::max(), own, {});
  for (const uint64_t id : ids) {
    parts_.wait_list->Redirect(id, alarm.header().id(), Error::kNoSpace);
  }
}

void Proposer::Submit(etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                      TimePoint deadline, ProposalWaiter* waiter, const How& how) {
  const uint64_t id = parts_.request_ids->Next();
  request.mutable_header()->set_id(id);
  std::optional<std::string> data = TrySerialize(request);
  if (!data || data->size() > parts_.config->max_request_bytes) {
    ObserveRequest(OperationOf(kind), /*success=*/false, Duration::zero());
    return ResumeOne(waiter, Error::kRequestTooLarge);
  }
  deadline = std::min(deadline, LatestDeadline());
  if (!parts_.wait_list->Add(id, deadline, waiter, how.answer, OperationOf(kind))) {
    return ResumeOne(waiter, Error::kStopped);
  }
  const bool queued = parts_.raft->Propose({.request_id = id,
                                            .deadline = deadline,
                                            .data = SharedBytes(*std::move(data)),
                                            .leads_in = how.leads_in});
  if (!queued) parts_.wait_list->Fail(id, Error::kTooManyRequests);
}

}  // namespace kvorum::server
