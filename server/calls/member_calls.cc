#include "server/calls/member_calls.h"

#include <algorithm>
#include <utility>

#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "server/apply/older_requests.h"
#include "server/calls/quorum_probe.h"
#include "server/membership/same_machine.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

// A learner can be promoted once its match index reaches this fraction of the leader's.
constexpr double kReadyFraction = 0.9;
constexpr Duration kSuccessorPollInterval = std::chrono::milliseconds(10);

metrics::Counter& promotions_total = metrics::Default().AddCounter(
    "etcd_server_learner_promote_successes",
    "The total number of successful learner promotions while this member is leader.");

// Returns a wrapper that counts the promotion's outcome and then resumes `waiter`.
ProposalWaiter* CountPromotion(ProposalWaiter* waiter) {
  ProposalWaiter* const wrapper = NewInternalProposal([waiter](Error error) {
    if (error == Error::kOk) {
      promotions_total.Add();
    } else {
      metrics::Default()
          .AddCounter("etcd_server_learner_promote_failures",
                      "The total number of failed learner promotions (likely learner not ready) "
                      "while this member is leader.",
                      {{"Reason", std::string(TextOf(error))}})
          .Add();
    }
    ResumeOne(waiter, error);
  });
  wrapper->caller = waiter->caller;
  return wrapper;
}

bool IsLearner(const MemberChange& change) {
  return change.kind == MemberChange::Kind::kAddLearner;
}

raftpb::ConfChange ToConfChange(const MemberChange& change) {
  raftpb::ConfChange result;
  result.set_node_id(change.id.value());
  switch (change.kind) {
    case MemberChange::Kind::kAdd:
    case MemberChange::Kind::kAddLearner:
      result.set_type(IsLearner(change) ? raftpb::ConfChangeAddLearnerNode
                                        : raftpb::ConfChangeAddNode);
      result.set_context(EncodeMemberJson(
          {.id = change.id, .peer_urls = change.peer_urls, .is_learner = IsLearner(change)}));
      break;
    case MemberChange::Kind::kRemove:
      result.set_type(raftpb::ConfChangeRemoveNode);
      if (!change.removal_context.empty()) result.set_context(change.removal_context);
      break;
    case MemberChange::Kind::kUpdate:
      result.set_type(raftpb::ConfChangeUpdateNode);
      result.set_context(EncodeMemberJson({.id = change.id, .peer_urls = change.peer_urls}));
      break;
    case MemberChange::Kind::kPromote:
      result.set_type(raftpb::ConfChangeAddNode);
      result.set_context(EncodePromoteContext(change.id));
      break;
  }
  return result;
}

// Returns the peers and the number of them that must respond, so that the voters after `change`
// have a quorum. It is 0 if the voters do not change.
QuorumProbe QuorumAfter(const MemberChange& change, const Membership& membership) {
  using Kind = MemberChange::Kind;
  QuorumProbe probe{};
  size_t before = 0;
  size_t after = change.kind == Kind::kAdd ? 1 : 0;  // The new member cannot respond yet.
  size_t own_vote = 0;
  for (MemberInfo& member : membership.Members()) {
    if (!member.is_learner) ++before;
    const bool is_target = member.id == change.id;
    if (member.is_learner ? !is_target || change.kind != Kind::kPromote
                          : is_target && change.kind == Kind::kRemove) {
      continue;
    }
    ++after;
    if (member.id == membership.self()) {
      own_vote = 1;
    } else {
      probe.peers.push_back(std::move(member));
    }
  }
  // A single-member cluster must be able to add its second member.
  const bool first_growth = change.kind == Kind::kAdd && before == 1;
  if (after != before && !first_growth) probe.needed = after / 2 + 1 - own_vote;
  return probe;
}

}  // namespace

ReconfigView MemberCalls::View() const {
  const TimePoint since = deps_.clock->Now() - kHealthInterval;
  const auto active_since = [peers = deps_.peers](MemberId id) {
    return peers == nullptr ? std::nullopt : peers->ActiveSince(id);
  };
  return {.members = deps_.membership->Members(),
          .self = deps_.membership->self(),
          .connected =
              [active_since, since](MemberId id) {
                const std::optional<TimePoint> active = active_since(id);
                return active && *active < since;
              },
          .active = [active_since](MemberId id) { return active_since(id).has_value(); }};
}

bool MemberCalls::AddsSecondVoter(const MemberChange& change) const {
  const Membership& members = *deps_.membership;
  const bool promotes = change.kind == MemberChange::Kind::kPromote && members.IsLearner(change.id);
  return (promotes || change.kind == MemberChange::Kind::kAdd) &&
         members.conf_state().voters_size() == 1;
}

// Checks that the new member could reach this one. A new member fetches its identity from the
// others' peer URLs. If this member's URLs are loopback addresses, as they are by default, a member
// on another host can never start. A single voter that adds such a member loses its quorum
// permanently, and no request can undo that.
//
// Only that case is rejected. A cluster that keeps a majority without the new member accepts it,
// and learners are always accepted, because scripts add both kinds without ever starting them.
// Members on one host may mix loopback addresses with the host's other addresses. The check cannot
// detect a tunnel between the two hosts' loopback addresses, which needs
// --strict-reconfig-check=false.
Error MemberCalls::MayBeReachedBy(const MemberChange& change) const {
  const Membership& members = *deps_.membership;
  const std::optional<MemberInfo> self = members.Find(members.self());
  if (!self || !OnlyOnSameMachine(self->peer_urls)) return Error::kOk;
  if (LeadsTo(change.peer_urls, NamesOfThisMachine())) return Error::kOk;
  const bool refused = AddsSecondVoter(change) && deps_.config->strict_reconfig_check;
  LOG_WARN(refused
               ? "rejecting member add request; the new member could not reach this member, whose "
                 "peer URLs are loopback addresses"
               : "the new member cannot reach this member, whose peer URLs are loopback addresses",
           {"local-member-id", HexId(self->id)}, {"local-member-peer-urls", self->peer_urls},
           {"requested-member-add", HexId(change.id)},
           {"requested-member-add-peer-urls", change.peer_urls});
  return refused ? Error::kMemberOnLoopback : Error::kOk;
}

Error MemberCalls::MayAdd(const MemberChange& change) const {
  if (const Error error = MayBeReachedBy(change); error != Error::kOk) return error;
  if (!deps_.config->strict_reconfig_check) return Error::kOk;
  if (IsLearner(change) && change.skips_strict_check) return Error::kOk;
  const Error error = CheckAdd(View(), IsLearner(change));
  if (error == Error::kOk) return error;
  const bool unhealthy = error == Error::kUnhealthy;
  LOG_WARN(unhealthy ? "rejecting member add request; local member has not been connected to "
                       "majority peers, reconfigure breaks active quorum"
                     : "rejecting member add request; not enough healthy members",
           {"local-member-id", HexId(deps_.membership->self())},
           {"requested-member-add", HexId(change.id)}, {"error", TextOf(error)});
  return error;
}

// The last voter cannot be removed even if --strict-reconfig-check is off, because Raft needs at
// least one voter. etcd panics in this case.
Error MemberCalls::MayRemove(MemberId id) const {
  const ReconfigView view = View();
  const bool last_voter =
      !deps_.membership->IsLearner(id) &&
      std::none_of(view.members.begin(), view.members.end(),
                   [&](const MemberInfo& member) { return !member.is_learner && member.id != id; });
  Error error = last_voter ? Error::kMemberNotEnoughStarted : Error::kOk;
  if (deps_.config->strict_reconfig_check) error = CheckRemove(view, id);
  if (error == Error::kOk) return error;
  const bool unhealthy = error == Error::kUnhealthy;
  LOG_WARN(unhealthy ? "rejecting member remove request; local member has not been connected to "
                       "all peers, reconfigure breaks active quorum"
                     : "rejecting member remove request; not enough healthy members",
           {"local-member-id", HexId(deps_.membership->self())},
           {"requested-member-remove-id", HexId(id)}, {"error", TextOf(error)});
  return error;
}

// The apply stage may still reject the promotion if the member is not a learner or was removed.
Error MemberCalls::MayPromote(const raft::NodeStatus& status, MemberId id) const {
  const auto learner = status.progress.find(id);
  if (learner == status.progress.end()) return Error::kMemberNotFound;
  const auto self = status.progress.find(status.id);
  if (self == status.progress.end()) return Error::kNoLeader;  // It has applied its own removal.
  const double match = static_cast<double>(learner->second.match().value());
  const double own = static_cast<double>(self->second.match().value());
  if (match / own < kReadyFraction) {
    LOG_ERROR("rejecting promote learner: learner is not ready",
              {"learner-ready-percent", match / own}, {"ready-percent-threshold", kReadyFraction});
    return Error::kLearnerNotReady;
  }
  if (!deps_.config->strict_reconfig_check) return Error::kOk;
  // It receives entries on connections that it opens. As the leader, it would get no keepalives.
  const PeerFacts facts = deps_.peer_view->WithProgress(deps_.raft->node())[id];
  if (facts.is_learner && UnfitToVote(facts, ElectionTimeout()) == Unfit::kLinkDown) {
    LOG_WARN(
        "rejecting promote learner: the leader cannot connect to its peer URLs",
        {"learner-member-id", HexId(id)},
        {"advice", "check that it runs, and the network, DNS and TLS between the two members"});
    return Error::kLearnerNotReady;
  }
  const Error error = CheckPromote(View());
  if (error != Error::kOk) {
    LOG_WARN("rejecting member promote request; not enough healthy members",
             {"local-member-id", HexId(deps_.membership->self())},
             {"requested-member-remove-id", HexId(id)}, {"error", TextOf(error)});
  }
  return error;
}

void MemberCalls::RunOnRaft(ProposalWaiter* waiter, std::function<void(raft::RawNode&)> work) {
  if (!deps_.raft->Run(std::move(work))) ResumeOne(waiter, Error::kStopped);
}

// Waits for pending entries first, because Raft tracks a learner only once its addition is applied.
void MemberCalls::Promote(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter) {
  const auto promote = [this, change, deadline, waiter](const raft::RawNode& node) {
    PromoteApplied(node, change, deadline, waiter);
  };
  RunOnRaft(waiter, [this, promote, waiter](const raft::RawNode& node) {
    const bool leads = node.role() == raft::Role::kLeader;
    if (!leads || node.applied() >= node.committed()) return promote(node);
    const auto applied = [this, promote, waiter](Error error) {
      if (error == Error::kDeadlineExceeded) error = Error::kTimeoutWaitAppliedIndex;
      if (error != Error::kOk) return ResumeOne(waiter, error);
      RunOnRaft(waiter, promote);
    };
    deps_.wait_read_index(deps_.clock->Now() + kApplyWait, NewInternalWait(applied));
  });
}

void MemberCalls::PromoteApplied(const raft::RawNode& node, const MemberChange& change,
                                 TimePoint deadline, ProposalWaiter* waiter) {
  if (node.role() != raft::Role::kLeader) return PassOnPromotion(change, waiter);
  waiter = CountPromotion(waiter);
  const Error error = MayPromote(node.GetStatus(), change.id);
  if (error != Error::kOk) return ResumeOne(waiter, error);
  ProposeIfQuorumResponds(change, deadline, waiter);
}

void MemberCalls::PassOnPromotion(const MemberChange& change, ProposalWaiter* waiter) {
  if (!change.expected_voters.empty()) return ResumeOne(waiter, Error::kNotLeader);
  const std::optional<MemberInfo> leader = deps_.membership->Find(deps_.raft->leader());
  if (deps_.peers == nullptr || !leader) return ResumeOne(waiter, Error::kNoLeader);
  if (ProposalGate* const gate = deps_.extensions->gate()) {
    gate->OnForward(ToConfChange(change), waiter->caller.get());
  }
  const auto finish = [this, waiter](const auto& response) {
    // A leader that stopped or lost the connection may already have proposed the change. The leader
    // of a removed member may be a former member too.
    const bool unknown = response.error == Error::kNoLeader || response.error == Error::kStopped ||
                         deps_.raft->facts().removed;
    ResumeOne(waiter, unknown ? Error::kTimeout : response.error);
  };
  deps_.peers->PromoteMember(leader->peer_urls, change.id, change.token, finish);
}

// As in MayBeReachedBy, the second voter must be able to dial the first. A learner can catch up
// without that, over the connections that the leader has opened, so a promotion is checked too.
void MemberCalls::Change(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter) {
  if (!deps_.config->strict_reconfig_check || !AddsSecondVoter(change)) {
    return CheckAndPropose(change, deadline, waiter);
  }
  deps_.url_check->Check([this, change, deadline, waiter](bool outdated) {
    // The check has logged the cause.
    if (outdated) return ResumeOne(waiter, Error::kMemberUrlOutdated);
    // The client has given up, and would not expect a voter that it must now start.
    if (deps_.clock->Now() >= deadline) return ResumeOne(waiter, Error::kTimeout);
    CheckAndPropose(change, deadline, waiter);
  });
}

void MemberCalls::CheckAndPropose(const MemberChange& change, TimePoint deadline,
                                  ProposalWaiter* waiter) {
  OwnFacts facts = deps_.raft->facts();
  // An operator who removes the rejecting member chooses the new cluster. Automatic removals, which
  // have a context, must not make that choice.
  if (change.kind == MemberChange::Kind::kRemove && change.removal_context.empty()) {
    facts.rejected = false;
  }
  if (const Error refusal = WaitRefusal(facts); refusal != Error::kOk) {
    return ResumeOne(waiter, refusal);
  }
  Error error = Error::kOk;
  switch (change.kind) {
    case MemberChange::Kind::kAdd:
    case MemberChange::Kind::kAddLearner:
      error = MayAdd(change);
      break;
    case MemberChange::Kind::kRemove:
      error = MayRemove(change.id);
      break;
    case MemberChange::Kind::kUpdate:
      // An etcd member panics when it applies invalid URLs of a peer, and again at every restart.
      if (deps_.membership->Find(change.id) && !ParseUrlList(change.peer_urls).ok()) {
        error = Error::kMemberBadUrls;
      }
      break;
    case MemberChange::Kind::kPromote:
      return Promote(change, deadline, waiter);
  }
  if (error != Error::kOk) return ResumeOne(waiter, error);
  ProposeIfQuorumResponds(change, deadline, waiter);
}

void MemberCalls::ProposeIfQuorumResponds(const MemberChange& change, TimePoint deadline,
                                          ProposalWaiter* waiter) {
  QuorumProbe probe = QuorumAfter(change, *deps_.membership);
  if (!deps_.config->strict_reconfig_check || deps_.peers == nullptr || probe.needed == 0) {
    return Propose(change, deadline, waiter);
  }
  // The timeout allows for a TLS handshake, and for a voter that is just starting.
  probe.timeout =
      std::min(std::chrono::seconds(1) + ElectionTimeout(), deadline - deps_.clock->Now());
  if (probe.timeout <= Duration::zero()) return ResumeOne(waiter, Error::kDeadlineExceeded);
  const auto voters = [this] {
    const raftpb::ConfState state = deps_.membership->conf_state();
    return std::vector<uint64_t>(state.voters().begin(), state.voters().end());
  };
  const auto finish = [this, change, deadline, waiter, voters, probed = voters()](
                          bool responded, const std::vector<std::string>& silent) {
    if (deps_.delayed->closed()) return ResumeOne(waiter, Error::kStopped);
    if (voters() != probed) return ProposeIfQuorumResponds(change, deadline, waiter);
    if (responded) return Propose(change, deadline, waiter);
    LOG_WARN("rejecting member change request; no quorum of the resulting voters has responded",
             {"local-member-id", HexId(deps_.membership->self())},
             {"requested-member-id", HexId(change.id)}, {"silent-member-ids", silent},
             {"advice", "repair or remove the silent members first"});
    const bool promotes = change.kind == MemberChange::Kind::kPromote;
    ResumeOne(waiter, promotes ? Error::kLearnerNotReady : Error::kUnhealthy);
  };
  ProbeQuorum(*deps_.peers, *deps_.delayed, std::move(probe), finish);
}

void MemberCalls::Propose(const MemberChange& change, TimePoint deadline, ProposalWaiter* waiter) {
  raftpb::ConfChange proposal = ToConfChange(change);
  KeepLearnerFlag(*deps_.membership, &proposal);
  proposal.set_id(deps_.request_ids->Next());
  // JSON escapes can multiply the size of a URL by six. The default request limit stays below this.
  constexpr size_t kMaxConfChangeBytes = 16 << 20;
  if (proposal.ByteSizeLong() > kMaxConfChangeBytes) {
    return ResumeOne(waiter, Error::kRequestTooLarge);
  }
  deadline = std::min(deadline, deps_.clock->Now() + deps_.config->request_timeout());
  const std::shared_ptr<const Caller> caller = waiter->caller;  // The waiter may be gone after Add.
  const WaitList::OwnRemoval own_removal{change.kind == MemberChange::Kind::kRemove &&
                                         change.id == deps_.membership->self()};
  if (!deps_.wait_list->Add(proposal.id(), deadline, waiter, Error::kOk, Operation::kOther,
                            own_removal)) {
    return ResumeOne(waiter, Error::kStopped);
  }
  ProposalGate* const gate = deps_.extensions->gate();
  const ConfChangeProposal queued{
      .change = proposal, .deadline = deadline, .expected_voters = change.expected_voters};
  if (gate == nullptr) return Submit(queued);
  gate->OnPropose(proposal, caller, deadline, [this, queued](Error error) {
    if (error == Error::kOk) {
      Submit(queued);
    } else {
      deps_.wait_list->Fail(queued.change.id(), error);
    }
    return error == Error::kOk;
  });
}

void MemberCalls::Submit(const ConfChangeProposal& proposal) {
  // A change that rests on this leader's view of the voters must not reach another leader.
  if (!RemovesLeader(proposal.change) || !proposal.expected_voters.empty()) {
    return deps_.raft->ProposeConfChange(proposal);
  }
  ResignThen(proposal.deadline, [this, proposal] {
    // The transfer may have failed because a voter has died since the first check.
    const Error error = MayRemove(deps_.membership->self());
    if (error != Error::kOk) return deps_.wait_list->Fail(proposal.change.id(), error);
    deps_.raft->ProposeConfChange(proposal);
  });
}

// ---- The removal of the leader ----

Duration MemberCalls::ElectionTimeout() const {
  return std::chrono::milliseconds(deps_.config->election_timeout_ms);
}

bool MemberCalls::RemovesLeader(const raftpb::ConfChange& change) const {
  return change.type() == raftpb::ConfChangeRemoveNode &&
         MemberId(change.node_id()) == deps_.membership->self() && deps_.raft->is_leader();
}

void MemberCalls::ResignThen(TimePoint deadline, std::function<void()> propose) {
  const Duration left = deadline - deps_.clock->Now();
  if (left <= Duration::zero()) return;
  // Only one removal is held, which bounds the memory. Another can only be its duplicate.
  if (resigning_.exchange(true)) return propose();
  const Resignation resignation{.propose = std::move(propose), .deadline = deadline};
  // A voter that has just frozen still appears healthy, so only a new request reveals it. The wait
  // for that voter must leave time for the rest.
  deps_.peer_view->Refresh(
      peer::Topic::kReport, std::min(ElectionTimeout(), left / 4),
      [this, resignation](const PeerMap&) {
        deps_.raft->Run([this, resignation](raft::RawNode& node) { Resign(node, resignation); });
      });
}

void MemberCalls::Resign(raft::RawNode& node, Resignation resignation) {
  const TimePoint now = deps_.clock->Now();
  // The transfer and the election may each take an election timeout.
  resignation.give_up_at = now + 2 * ElectionTimeout();
  resignation.last_index = node.last_index();
  const MemberId target = deps_.peer_view->Successor(node);
  if (target != raft::kNone && node.transferee() == raft::kNone && now < resignation.deadline) {
    LOG_INFO("transferring leadership before the removal of this member",
             {"local-member-id", HexId(node.id())}, {"transferee-member-id", HexId(target)});
    // This keeps the successor from returning the leadership to a member that it prefers.
    deps_.extensions->OnTransferRequested(target, node.term());
    node.TransferLeader(target);
  }
  AwaitSuccessor(node, resignation);
}

void MemberCalls::AwaitSuccessor(const raft::RawNode& node, const Resignation& resignation) {
  if (deps_.delayed->closed()) return;
  const TimePoint now = deps_.clock->Now();
  const bool still_leads = node.role() == raft::Role::kLeader && node.transferee() == raft::kNone;
  if (still_leads || now >= std::min(resignation.give_up_at, resignation.deadline) ||
      SuccessorIsReady(node, resignation.last_index)) {
    resigning_ = false;
    if (now < resignation.deadline) resignation.propose();
    return;
  }
  deps_.delayed->After(kSuccessorPollInterval, [this, resignation] {
    deps_.raft->Run(
        [this, resignation](const raft::RawNode& later) { AwaitSuccessor(later, resignation); });
  });
}

// A new leader silently drops membership changes until it has applied the entries of earlier terms.
// This member must also keep up with it, or it would be disconnected before it learns of the
// commit, and its client would get no result.
bool MemberCalls::SuccessorIsReady(const raft::RawNode& node, Index last_index) const {
  const MemberId leader = node.leader();
  if (leader == raft::kNone || leader == node.id()) return false;
  if (std::min(node.applied(), node.stable_index()) <= last_index) return false;
  const PeerFacts facts = deps_.peer_view->Current()[leader];
  // Without a report, as from etcd, this member's own progress is the only evidence.
  if (facts.report ? facts.report->applied > last_index : facts.has_been_polled) return true;
  deps_.peer_view->Poll(leader, Duration::zero());
  return false;
}

}  // namespace kvorum::server
