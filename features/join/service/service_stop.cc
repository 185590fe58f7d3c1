// The part of Service that delays the stop of a voter which the quorum needs (stop.h).

#include <set>
#include <utility>

#include "base/log/log.h"
#include "base/threads/notification.h"
#include "features/join/newcomer/surveyor.h"
#include "features/join/protocol/members.h"
#include "features/join/service/service.h"
#include "features/join/service/stop.h"

namespace kvorum::join {
namespace {

// No voter can be replaced without a leader. The wait ends after this many election timeouts.
constexpr int kStopElectionTimeouts = 5;
// One failed request does not prove that a successor is gone.
constexpr int kFutileSurveys = 2;

}  // namespace

// A voter whose host is gone is left out, because its request would have to time out.
Responses Service::SurveyVotersAnd(std::set<std::string> urls, bool waits_to_stop) {
  for (const auto& [id, voter] : server::VotersAmong(deps_.peers->Current())) {
    const std::optional<server::MemberInfo> member = deps_.membership->Find(id);
    if (!voter.connected() || !member || member->peer_urls.empty()) continue;
    urls.insert(deps_.port->InDialOrder(member->peer_urls).front());
  }
  return SurveyAndWait(
      *deps_.port, urls,
      {.sender = OwnState(), .token_digest = token_digest_, .waits_to_stop = waits_to_stop},
      SurveyTimeout(config_));
}

void Service::NoteDelayedStop(MemberId voter) {
  absl::MutexLock lock(&mutex_);
  waits_to_stop_ = voter;
  waits_to_stop_samples_ = startup_samples_;
}

void Service::AwaitSafeStop(const std::function<void()>& on_delay,
                            const std::function<bool()>& interrupted) {
  if (!deps_.options.replaces_dead_members()) return;
  const Duration timeout = ElectionTimeout(config_);
  const TimePoint began = deps_.clock->Now();
  TimePoint led_at = began;
  std::set<std::string> successors;  // They stay here after their promotion.
  bool delayed = false;
  for (int futile = 0;;) {
    // If two voters set this flag and then survey each other, at least one sees the other's flag.
    stopping_ = true;
    successors.merge(deps_.status->NewcomerUrls());
    const State self = OwnState();
    for (const server::MemberInfo& member : self.members) {
      if (!AwaitsPromotion(member)) continue;
      successors.insert(member.peer_urls.begin(), member.peer_urls.end());
    }
    const server::MemberInfo* const own = FindMember(self.members, self.id);
    if (own == nullptr || own->is_learner || successors.empty()) return;
    if (QuorumStays(self, SurveyVotersAnd({}, /*waits_to_stop=*/false))) return;

    if (delayed && interrupted()) {
      LOG_WARN("SIGINT has ended the delay; stopping leaves the cluster without a quorum");
      return;
    }
    const TimePoint now = deps_.clock->Now();
    if (self.leader != raft::kNone) led_at = now;
    if (futile == kFutileSurveys || now - led_at >= kStopElectionTimeouts * timeout ||
        now - began >= kMaxStopDelay) {
      LOG_WARN(
          "auto-join cannot replace a voter now; stopping leaves the cluster without a quorum");
      return;
    }
    stopping_ = false;
    NoteDelayedStop(self.id);
    const Responses responses = SurveyVotersAnd(successors, /*waits_to_stop=*/true);
    futile = MayReplaceVoter(OwnState(), successors, responses) ? 0 : futile + 1;
    if (futile == kFutileSurveys) continue;
    if (futile == 0 && !std::exchange(delayed, true)) {
      on_delay();
      LOG_WARN("auto-join delays the stop, because the quorum needs this member",
               {"timeout", kMaxStopDelay},
               {"next-step",
                "wait until a stopped voter has returned or a spare has replaced it, or remove a "
                "quarantined voter; to stop the whole cluster, stop the spares and learners too; "
                "to stop at once and lose the quorum, send SIGINT (Ctrl-C)"});
    }
    // Each voter pauses for a different time, so that their next attempts do not collide.
    Notification().WaitFor(timeout / 10 * (2 + (own - self.members.data())));
  }
}

}  // namespace kvorum::join
