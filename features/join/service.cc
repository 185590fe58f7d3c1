#include "features/join/service.h"

#include <utility>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/sha256.h"
#include "server/fatal.h"
#include "server/wait/internal_call.h"

namespace kvorum::join {
namespace {

// A member without data exits after this many election timeouts, if a peer is waiting.
constexpr int kStalledTimeouts = 10;

metrics::Counter& ChangesTotal(const char* change) {
  return metrics::Default().AddCounter(
      "kvorum_auto_join_changes_total",
      "The number of membership changes that --auto-join made while this member was the leader.",
      {{"change", change}});
}

server::MemberChange::Kind KindOf(Admission::Action action) {
  if (action == Admission::Action::kRemove) return server::MemberChange::Kind::kRemove;
  return action == Admission::Action::kAddVoter ? server::MemberChange::Kind::kAdd
                                                : server::MemberChange::Kind::kAddLearner;
}

void ReportChange(server::MemberChange::Kind kind, const server::MemberInfo& member) {
  const char* change = "add";
  const char* message = "auto-join added a learner";
  if (kind == server::MemberChange::Kind::kAdd) {
    message = "auto-join added a voter, because permanent learners use up --max-learners";
  } else if (kind == server::MemberChange::Kind::kRemove) {
    change = "remove";
    message = "auto-join removed a former member";
  } else if (kind == server::MemberChange::Kind::kPromote) {
    change = "promote";
    message = "auto-join promoted a learner";
  }
  ChangesTotal(change).Add();
  LOG_INFO(message, {"member-id", HexId(member.id)}, {"member-name", member.name},
           {"member-peer-urls", member.peer_urls});
}

}  // namespace

Service::Service(const Deps& deps)
    : deps_(deps),
      config_(deps.server->config()),
      token_digest_(HexSha256(config_.initial_cluster_token)),
      initial_last_index_(deps.raft->node().GetBasicStatus().last_index),
      initial_commit_(deps.raft->node().committed()),
      has_data_(deps.has_data),
      replaying_(deps.raft->node().applied() < initial_commit_) {
  for (const char* const change : {"add", "remove", "promote"}) ChangesTotal(change);
  deps_.port->ServeJoins({.on_request = std::bind_front(&Service::OnRequest, this)});
}

State Service::OwnState() const {
  const MemberId leader = deps_.raft->leader();
  const bool replaying = replaying_;  // The members must be read after this.
  return {.phase = Phase::kRunning,
          .id = deps_.membership->self(),
          .name = config_.name,
          .peer_urls = config_.initial_advertise_peer_urls,
          .cluster = deps_.server->cluster_id(),
          .has_data = has_data_ || leader != raft::kNone,
          .leader = leader,
          .members = deps_.membership->Members(),
          .replaying = replaying};
}

LeaderView Service::View() const {
  LeaderView view{.self = deps_.membership->self(),
                  .cluster = deps_.server->cluster_id(),
                  .cluster_version = deps_.membership->cluster_version(),
                  .token_digest = token_digest_,
                  .table = deps_.membership->Table()};
  absl::MutexLock lock(&mutex_);
  view.health = health_;
  return view;
}

// ---- Join requests ------------------------------------------------------------------------------

void Service::OnRequest(const std::string& bytes, const JoinPort::Done& respond) {
  const StatusOr<Request> request = ParseRequest(bytes);
  if (!request.ok()) return respond(request.status());
  if (request->sender.phase == Phase::kEmpty) empty_peer_seen_ = true;
  const Reply reply = [this, respond, same = request->token_digest == token_digest_](Verdict v) {
    respond(Encode(Response{.sender = OwnState(), .same_token = same, .verdict = std::move(v)}));
  };
  if (!request->join) return reply({});
  if (!deps_.raft->is_leader()) {
    return reply({.reason = Reason::kNoLeader, .detail = "the leader has changed"});
  }
  // The read index proves that this member still leads a quorum and knows the current membership.
  deps_.server->ReadIndex(
      Deadline(), server::NewInternalWait([this, request = *request, reply](server::Error error) {
        if (error == server::Error::kOk) return Consider(request, reply);
        reply({.reason = Reason::kNoLeader, .detail = std::string(server::TextOf(error))});
      }));
}

void Service::Consider(const Request& request, const Reply& reply) {
  const Admission admission = Admit(request, View());
  if (admission.action == Admission::Action::kNone) return reply(admission.verdict);
  Verify(request, admission, reply);
}

// Dials the member's URLs, which also shows that the request is not a delayed one.
void Service::Verify(const Request& request, const Admission& admission, const Reply& reply) {
  const std::vector<std::string>& urls = admission.member.peer_urls;
  Survey(*deps_.port, {urls.begin(), urls.end()},
         {.sender = OwnState(), .token_digest = token_digest_}, SurveyTimeout(config_),
         [this, request, admission, reply](const Responses& responses) {
           if (const Status reached = ReachesSender(request, responses); !reached.ok()) {
             return reply(
                 {.reason = Reason::kUrlUnverified, .detail = std::string(reached.message())});
           }
           const Admission now = Admit(request, View());
           if (now.action != admission.action || now.member != admission.member) {
             return reply({.detail = "the membership has changed"});
           }
           Carry(admission, reply);
         });
}

void Service::Carry(const Admission& admission, const Reply& reply) {
  if (admission.action == Admission::Action::kAssign) {
    return reply({.kind = Verdict::Kind::kAssigned, .member = admission.member});
  }
  const bool adds = admission.action != Admission::Action::kRemove;
  Change(KindOf(admission.action), admission.member, [reply, adds](server::Error error) {
    if (error == server::Error::kOk) {
      reply({.detail = adds ? "this member has been added" : "the former member is removed"});
    } else if (error == server::Error::kTooManyRequests) {
      reply({.detail = "another membership change is in progress"});
    } else {
      reply({.reason = Reason::kRefused, .detail = std::string(server::TextOf(error))});
    }
  });
}

void Service::Change(server::MemberChange::Kind kind, const server::MemberInfo& member,
                     std::function<void(server::Error)> done) {
  if (!deps_.raft->is_leader()) return done(server::Error::kNotLeader);
  if (changing_.exchange(true)) return done(server::Error::kTooManyRequests);
  deps_.server->ChangeMember({.kind = kind, .id = member.id, .peer_urls = member.peer_urls},
                             Deadline(),
                             server::NewInternalProposal(
                                 [this, kind, member, done = std::move(done)](server::Error error) {
                                   if (error == server::Error::kOk) ReportChange(kind, member);
                                   changing_ = false;
                                   done(error);
                                 }));
}

// ---- The periodic job ---------------------------------------------------------------------------

TimePoint Service::Step(TimePoint now) {
  // Peers cannot found another cluster while this member runs in one that has no quorum. It has no
  // data to lose, and only its next start can discard the WAL.
  constexpr int kStalledSteps = kStalledTimeouts * FollowerHealth::kSamplesPerTimeout;
  const bool peer_waits = empty_peer_seen_.exchange(false);
  if (steps_without_data_ < kStalledSteps) {
    ++steps_without_data_;
  } else if (peer_waits && !OwnState().has_data) {
    server::Fatal(kBootstrapStalled, {{"cluster-id", HexId(deps_.server->cluster_id())}});
  }
  // Samples that queued up behind a stalled Raft loop would be too close together.
  if (!sampling_.exchange(true)) {
    deps_.raft->Run([this](const raft::RawNode& node) {
      TakeSample(node);
      sampling_ = false;
      MaybePromote();
    });
  }
  return now + ElectionTimeout(config_) / FollowerHealth::kSamplesPerTimeout;
}

void Service::TakeSample(const raft::RawNode& node) {
  const raft::NodeStatus status = node.GetStatus();
  if (status.last_index != initial_last_index_ || node.leader() != raft::kNone) has_data_ = true;
  if (node.applied() >= initial_commit_) replaying_ = false;
  FollowerHealth::Sample sample{.term = status.hard_state.term, .commit = status.hard_state.commit};
  for (const auto& [id, progress] : status.progress) {
    if (id == status.id) continue;
    sample.followers[id] = {.connected = deps_.peers->ActiveSince(id).has_value(),
                            .responded = progress.recent_active() || progress.was_active(),
                            .match = progress.match()};
  }
  absl::MutexLock lock(&mutex_);
  health_.Add(sample);
}

// A promotion that fails is logged where it is rejected, and is retried after the next sample.
void Service::MaybePromote() {
  if (!deps_.raft->is_leader() || deps_.membership->conf_state().learners_size() == 0) return;
  if (const std::optional<server::MemberInfo> learner = NextPromotion(View())) {
    Change(server::MemberChange::Kind::kPromote, *learner, [](server::Error) {});
  }
}

}  // namespace kvorum::join
