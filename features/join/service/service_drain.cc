// The part of Service that forwards a drain request to the leader, and carries out its step there.

#include <memory>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/join/newcomer/decision.h"
#include "features/join/service/drain.h"
#include "features/join/service/service.h"
#include "server/wait/internal_call.h"

namespace kvorum::join {

void Service::Drain(const DrainRequest& drain, const DrainDone& done) {
  if (deps_.raft->is_leader()) return LeadDrain(drain, done);
  const std::optional<server::MemberInfo> leader = deps_.membership->Find(deps_.raft->leader());
  if (!leader || leader->peer_urls.empty()) return done({.detail = "waiting for a leader"});
  const std::vector<std::string> urls = deps_.port->InDialOrder(leader->peer_urls);
  Survey(*deps_.port, {urls[failed_forwards_ % urls.size()]},
         {.sender = OwnState(), .token_digest = token_digest_, .drain = drain},
         config_.request_timeout(), [this, done](const Responses& responses) {
           const StatusOr<Response>& response = responses.begin()->second;
           if (response.ok() && response->drain) {
             failed_forwards_ = 0;
             return done(*response->drain);
           }
           ++failed_forwards_;
           if (!response.ok() && !absl::IsUnimplemented(response.status())) {
             return done(
                 {.detail = StrCat("the leader has not responded: ", response.status().message())});
           }
           done({.refused = true,
                 .detail = "the leader runs etcd, an earlier release or without --auto-join; use "
                           "`etcdctl move-leader` or `etcdctl member remove`"});
         });
}

// A voter that has just frozen still appears healthy, so only a new request reveals it.
void Service::LeadDrain(const DrainRequest& drain, const DrainDone& done) {
  const auto step = [this, drain, done](const server::PeerMap&) {
    if (!deps_.raft->Run(std::bind_front(&Service::StepDrain, this, drain, done))) {
      done({.detail = "the leader is stopping"});
    }
  };
  deps_.server->ReadIndex(
      Deadline(), server::NewInternalWait([this, step, done](server::Error error) {
        if (error != server::Error::kOk)
          return done({.detail = std::string(server::TextOf(error))});
        deps_.peers->Refresh(server::peer::Topic::kReport, ElectionTimeout(config_), step);
      }));
}

void Service::StepDrain(const DrainRequest& drain, const DrainDone& done, raft::RawNode& node) {
  if (node.role() != raft::Role::kLeader) return done({.detail = "the leader has changed"});
  const LeaderView view = View();
  const DrainFacts facts{.voters = server::VotersAmong(deps_.peers->WithProgress(node)),
                         .election_timeout = ElectionTimeout(config_),
                         .lack_of_spares = deps_.status->LackOfSpares(),
                         .leader_is_new = samples_as_leader_ < startup_samples_};
  DrainStep step = NextDrainStep(drain.member, view, facts);
  const MemberId id = step.state.id;
  switch (step.action) {
    case DrainStep::Action::kNone:
      if (ListsAsReplaced(OwnState(), id)) {
        step.state.detail = "it was replaced as dead, so its host joins again if it returns";
      }
      break;
    case DrainStep::Action::kMoveLeader: {
      const MemberId target = deps_.peers->Successor(node);
      if (target == raft::kNone || node.transferee() != raft::kNone) break;
      LOG_INFO("auto-join is transferring the leadership of a drained member",
               {"transferee-member-id", HexId(target)});
      deps_.extensions->OnTransferRequested(target, node.term());
      node.TransferLeader(target);
      break;
    }
    case DrainStep::Action::kOpenPlace: {
      if (view.draining != id) LOG_INFO("auto-join is draining a member", {"member-id", HexId(id)});
      absl::MutexLock lock(&mutex_);
      draining_ = id;
      draining_samples_ = view.startup_samples;
      break;
    }
    case DrainStep::Action::kRemove: {
      const auto caller = std::make_shared<server::Caller>();
      caller->user = drain.user;
      caller->certificate_name = drain.certificate_name;
      caller->address = drain.address;
      caller->method = "MemberRemove";
      const auto finish = [id, done](server::Error error) {
        if (error == server::Error::kOk) return done({.id = id, .removed = true});
        done({.id = id, .detail = StrCat("retrying the removal: ", server::TextOf(error))});
      };
      return Change(ChangeKind::kRemoveDrained, view.table.members.at(id), view, finish, caller);
    }
  }
  done(step.state);
}

}  // namespace kvorum::join
