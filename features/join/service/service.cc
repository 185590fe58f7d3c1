#include "features/join/service/service.h"

#include <utility>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/sha256.h"
#include "features/join/newcomer/decision.h"
#include "features/join/protocol/members.h"
#include "features/join/service/drain.h"
#include "features/join/service/replacement.h"
#include "server/fatal.h"
#include "server/membership/initial_cluster.h"
#include "server/wait/internal_call.h"

namespace kvorum::join {
namespace {

// A member without data exits after this many election timeouts, if a peer is waiting.
constexpr int kStalledTimeouts = 10;
// A member without a leader surveys its list at this interval, in election timeouts.
constexpr int kLeaderlessTimeouts = 10;

metrics::Counter& ChangesTotal(const char* change) {
  return metrics::Default().AddCounter(
      "kvorum_auto_join_changes_total",
      "The number of membership changes that --auto-join made while this member was the leader.",
      {{"change", change}});
}

struct ChangeTraits {
  server::MemberChange::Kind kind;
  const char* label;
  const char* message;
  const char* removal_context = "";
};

ChangeTraits TraitsOf(ChangeKind change) {
  using Kind = server::MemberChange::Kind;
  switch (change) {
    case ChangeKind::kAddLearner:
      return {Kind::kAddLearner, "add", "auto-join added a learner"};
    case ChangeKind::kAddVoter:
      return {Kind::kAdd, "add",
              "auto-join added a voter, because permanent learners use up --max-learners"};
    case ChangeKind::kPromote:
      return {Kind::kPromote, "promote", "auto-join promoted a learner"};
    case ChangeKind::kRemoveFormer:
      return {Kind::kRemove, "remove", "auto-join removed a former member"};
    case ChangeKind::kRemoveDrained:
      return {Kind::kRemove, "remove", "auto-join removed a drained member", kDrainedContext};
    case ChangeKind::kRemoveDead:
      break;
  }
  return {Kind::kRemove, "replace", "auto-join removed a dead member", kReplacedContext};
}

ChangeKind KindOf(Admission::Action action) {
  if (action == Admission::Action::kRemove) return ChangeKind::kRemoveFormer;
  if (action == Admission::Action::kRemoveDead) return ChangeKind::kRemoveDead;
  return action == Admission::Action::kAddVoter ? ChangeKind::kAddVoter : ChangeKind::kAddLearner;
}

Duration SampleInterval(const server::Config& config) {
  return ElectionTimeout(config) / FollowerHealth::kSamplesPerTimeout;
}

// Rounds up, and adds one because n + 1 samples span n intervals.
int64_t SamplesOf(Duration time, const server::Config& config) {
  return time == Duration::zero() ? 0 : (time - Duration(1)) / SampleInterval(config) + 2;
}

}  // namespace

Service::Service(Deps deps)
    : deps_(std::move(deps)),
      config_(deps_.server->config()),
      token_digest_(HexSha256(config_.initial_cluster_token)),
      initial_last_index_(deps_.raft->node().GetBasicStatus().last_index),
      initial_commit_(deps_.raft->node().committed()),
      startup_samples_(SamplesOf(MaxJoinerSilence(config_), config_)),
      has_data_(deps_.has_data),
      replaying_(deps_.raft->node().applied() < initial_commit_) {
  for (const char* const change : {"add", "remove", "promote"}) ChangesTotal(change);
  if (deps_.options.replaces_dead_members()) ChangesTotal("replace");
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
          .replaying = replaying,
          .size = deps_.options.size,
          .replaced = deps_.replaced->ids(),
          // A member that acknowledges no entries is as useless to a quorum as a stopped one.
          .stopping = stopping_ || deps_.raft->fenced() || deps_.raft->withholds_acks()};
}

LeaderView Service::View() const {
  LeaderView view{.self = deps_.membership->self(),
                  .cluster = deps_.server->cluster_id(),
                  .cluster_version = deps_.membership->cluster_version(),
                  .token_digest = token_digest_,
                  .table = deps_.membership->Table(),
                  .size = deps_.options.size,
                  .dead_samples = SamplesOf(deps_.options.replace_after, config_),
                  .startup_samples = startup_samples_};
  absl::MutexLock lock(&mutex_);
  view.health = health_;
  if (view.table.members.contains(draining_)) view.draining = draining_;
  view.waits_to_stop = waits_to_stop_;
  return view;
}

// ---- Join requests ------------------------------------------------------------------------------

void Service::OnRequest(const std::string& bytes, const JoinPort::Done& respond) {
  const StatusOr<Request> request = ParseRequest(bytes);
  if (!request.ok()) return respond(request.status());
  if (request->sender.phase == Phase::kEmpty) empty_peer_seen_ = true;
  const bool same_cluster = request->sender.cluster == deps_.server->cluster_id();
  if (request->waits_to_stop && same_cluster) NoteDelayedStop(request->sender.id);
  if (request->drain && same_cluster) {
    return LeadDrain(*request->drain, [this, respond](DrainState state) {
      respond(Encode(Response{.sender = OwnState(), .drain = std::move(state)}));
    });
  }
  const Reply reply = [this, respond, same = request->token_digest == token_digest_](Verdict v) {
    respond(Encode(Response{.sender = OwnState(), .same_token = same, .verdict = std::move(v)}));
  };
  deps_.status->OnRequest(*request);
  if (!request->join) return reply({});
  if (!deps_.raft->is_leader()) {
    return reply({.reason = Reason::kNoLeader, .detail = "the leader has changed"});
  }
  // The read index proves that this member still leads a quorum and knows the current membership.
  deps_.server->ReadIndex(
      Deadline(), server::NewInternalWait([this, request = *request, reply](server::Error error) {
        if (error == server::Error::kOk && !deps_.raft->is_leader()) {
          error = server::Error::kLeaderChanged;  // The read was repeated with the next leader.
        }
        if (error != server::Error::kOk) {
          return reply({.reason = Reason::kNoLeader, .detail = std::string(server::TextOf(error))});
        }
        Consider(request, [this, request, reply](Verdict verdict) {
          deps_.status->OnResponse(request, verdict);
          reply(std::move(verdict));
        });
      }));
}

void Service::Consider(const Request& request, const Reply& reply) {
  const Admission admission = Admit(request, View());
  // A spare is verified too, because it can take over only if the leader reaches it.
  if (admission.action == Admission::Action::kNone &&
      admission.verdict.reason != Reason::kClusterFull) {
    return reply(admission.verdict);
  }
  Verify(request, admission, reply);
}

// Dials the member's URLs, which also shows that the request is not a delayed one.
void Service::Verify(const Request& request, const Admission& admission, const Reply& reply) {
  const bool is_spare = admission.action == Admission::Action::kNone;
  const std::vector<std::string>& urls =
      is_spare || admission.action == Admission::Action::kRemoveDead ? request.sender.peer_urls
                                                                     : admission.member.peer_urls;
  Survey(*deps_.port, {urls.begin(), urls.end()},
         {.sender = OwnState(), .token_digest = token_digest_}, SurveyTimeout(config_),
         [this, request, admission, reply](const Responses& responses) {
           if (const Status reached = ReachesSender(request, responses); !reached.ok()) {
             return reply(
                 {.reason = Reason::kUrlUnverified, .detail = std::string(reached.message())});
           }
           const LeaderView view = View();
           const Admission now = Admit(request, view);
           if (now.action == Admission::Action::kNone && admission.action == now.action) {
             return reply(now.verdict);
           }
           if (now.action != admission.action || now.member != admission.member) {
             return reply({.detail = "the membership has changed"});
           }
           Carry(admission, view, reply);
         });
}

void Service::Carry(const Admission& admission, const LeaderView& view, const Reply& reply) {
  if (admission.action == Admission::Action::kAssign) {
    return reply({.kind = Verdict::Kind::kAssigned, .member = admission.member});
  }
  const ChangeKind kind = KindOf(admission.action);
  const bool adds = TraitsOf(kind).kind != server::MemberChange::Kind::kRemove;
  Change(kind, admission.member, view, [reply, adds](server::Error error) {
    if (error == server::Error::kOk) {
      reply({.detail = adds ? "this member has been added" : "the former member is removed"});
    } else if (error == server::Error::kTooManyRequests) {
      reply({.detail = "another membership change is in progress"});
    } else if (error == server::Error::kNotLeader || error == server::Error::kProposalDropped) {
      reply({.detail = "the leader or the voters are changing"});
    } else {
      reply({.reason = Reason::kRefused, .detail = std::string(server::TextOf(error))});
    }
  });
}

void Service::Change(ChangeKind kind, const server::MemberInfo& member, const LeaderView& view,
                     std::function<void(server::Error)> done,
                     std::shared_ptr<const server::Caller> caller) {
  if (!deps_.raft->is_leader()) return done(server::Error::kNotLeader);
  if (changing_.exchange(true)) return done(server::Error::kTooManyRequests);
  const ChangeTraits traits = TraitsOf(kind);
  const auto finish = [this, traits, member, done = std::move(done)](server::Error error) {
    if (error == server::Error::kOk) {
      ChangesTotal(traits.label).Add();
      LOG_INFO(traits.message, {"member-id", HexId(member.id)}, {"member-name", member.name},
               {"member-peer-urls", member.peer_urls});
    }
    changing_ = false;
    done(error);
  };
  server::ProposalWaiter* const waiter = server::NewInternalProposal(finish);
  waiter->caller = std::move(caller);
  // A change that has timed out may still be applied, and make the next one wrong.
  deps_.server->ChangeMember(
      {.kind = traits.kind,
       .id = member.id,
       .peer_urls = member.peer_urls,
       .expected_voters = VotersOf(view),
       .skips_strict_check = kind == ChangeKind::kAddLearner && NeedsSuccessor(view),
       .removal_context = traits.removal_context},
      Deadline(), waiter);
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
      if (deps_.options.size != 0) deps_.status->Update(View());
      MaybePromoteOrRemove();
    });
  }
  if (deps_.options.replaces_dead_members()) CheckForReplacement();
  return now + SampleInterval(config_);
}

// A member usually learns of its removal from its peers. If all of them have been replaced too,
// only its list leads to the cluster.
void Service::CheckForReplacement() {
  steps_without_leader_ = deps_.raft->leader() == raft::kNone ? steps_without_leader_ + 1 : 0;
  if (steps_without_leader_ < kLeaderlessTimeouts * FollowerHealth::kSamplesPerTimeout) return;
  steps_without_leader_ = 0;
  const StatusOr<server::InitialCluster> list =
      server::ParseInitialCluster(config_.initial_cluster);
  if (!list.ok()) return;
  std::set<std::string> urls;
  for (const auto& [name, listed] : *list) {
    if (name != config_.name) urls.insert(listed.begin(), listed.end());
  }
  const State self = OwnState();
  Survey(*deps_.port, urls, {.sender = self, .token_digest = token_digest_}, SurveyTimeout(config_),
         [this, id = self.id, cluster = self.cluster](const Responses& responses) {
           for (const auto& [url, response] : responses) {
             if (response.ok() && response->sender.cluster == cluster &&
                 ProvesReplacement(response->sender, id, deps_.membership->Table().removed)) {
               return deps_.on_replaced();
             }
           }
         });
}

void Service::TakeSample(const raft::RawNode& node) {
  const raft::BasicStatus status = node.GetBasicStatus();
  if (status.last_index != initial_last_index_ || node.leader() != raft::kNone) has_data_ = true;
  if (node.applied() >= initial_commit_) replaying_ = false;
  FollowerHealth::Sample sample{.term = node.term(), .election_timeout = ElectionTimeout(config_)};
  if (node.role() == raft::Role::kLeader) sample.followers = deps_.peers->WithProgress(node);
  samples_as_leader_ = node.role() == raft::Role::kLeader ? samples_as_leader_ + 1 : 0;
  absl::MutexLock lock(&mutex_);
  health_.Add(sample);
  if (--draining_samples_ <= 0 || node.role() != raft::Role::kLeader) draining_ = MemberId(0);
  if (--waits_to_stop_samples_ <= 0) waits_to_stop_ = MemberId(0);
}

void Service::PollLearners(const LeaderView& view) {
  std::map<MemberId, std::string> obstacles;
  for (const auto& [id, member] : view.table.members) {
    if (!AwaitsPromotion(member) || OpenPlaces(view) == 0) continue;
    deps_.peers->Poll(id, SampleInterval(config_));
    if (!view.health.IsStable(id)) continue;
    const std::string& obstacle = obstacles[id] = view.health.PromotionObstacle(id);
    if (obstacle.empty() || obstacle == logged_obstacles_[id]) continue;
    LOG_WARN("auto-join postpones the promotion of a learner", {"member-id", HexId(id)},
             {"reason", "the learner " + obstacle},
             {"advice", "if this persists, repair it or run `etcdctl member promote`"});
  }
  logged_obstacles_ = std::move(obstacles);
}

// A change that fails is logged where it is rejected, and is retried after the next sample.
void Service::MaybePromoteOrRemove() {
  if (!deps_.raft->is_leader()) return;
  if (deps_.options.size == 0 && deps_.membership->conf_state().learners_size() == 0) return;
  const LeaderView view = View();
  PollLearners(view);
  if (const std::optional<server::MemberInfo> dead = NextRemoval(view)) {
    return Change(ChangeKind::kRemoveDead, *dead, view, [](server::Error) {});
  }
  if (const std::optional<server::MemberInfo> learner = NextPromotion(view)) {
    // The removal follows at once, because the quorum depends on the successor until then.
    Change(ChangeKind::kPromote, *learner, view, [this](server::Error error) {
      if (error != server::Error::kOk) return;
      deps_.raft->Run([this](const raft::RawNode&) { MaybePromoteOrRemove(); });
    });
  }
}

}  // namespace kvorum::join
