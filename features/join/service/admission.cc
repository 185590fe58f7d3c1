#include "features/join/service/admission.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "features/join/protocol/members.h"
#include "features/join/service/replacement.h"
#include "server/membership/membership.h"

namespace kvorum::join {
namespace {

Admission Postpone(Reason reason, std::string detail) {
  return {.verdict = {.reason = reason, .detail = std::move(detail)}};
}

Admission Conclude(Verdict::Kind kind, const server::MemberInfo& member = {}) {
  return {.verdict = {.kind = kind, .member = member}};
}

std::optional<Admission> CheckSender(const Request& request, const LeaderView& view) {
  const Phase phase = request.sender.phase;
  if (phase != Phase::kEmpty && phase != Phase::kDamaged) {
    return Postpone(Reason::kRefused, "only a member without a usable WAL can join");
  }
  if (request.cluster != view.cluster) {
    return Postpone(Reason::kDifferentClusters,
                    StrCat("the leader is in cluster ", HexId(view.cluster)));
  }
  if (request.token_digest != view.token_digest) {
    return Postpone(Reason::kSettingsDiffer, "the leader has a different --initial-cluster-token");
  }
  // Each member applies its own limit to the Raft log, so different limits let members diverge.
  if (request.max_learners != view.table.max_learners) {
    return Postpone(Reason::kSettingsDiffer,
                    StrCat("the leader has --max-learners=", view.table.max_learners));
  }
  if (server::ParseMinorVersion(request.server_version) <
      server::ParseMinorVersion(view.cluster_version)) {
    return Postpone(Reason::kRefused,
                    StrCat("this server is older than the cluster version ", view.cluster_version));
  }
  return std::nullopt;
}

// Returns the member whose place the sender claims: the one at its URL, or else one with its name.
const server::MemberInfo* FindFormer(const State& sender, const server::MemberTable& table) {
  const server::MemberInfo* named = nullptr;
  for (const auto& [id, member] : table.members) {
    if (ShareUrl(member.peer_urls, sender.peer_urls)) return &member;
    if (member.name == sender.name) named = &member;
  }
  return named;
}

// Waits if the learners other than `leaving` use up --max-learners.
std::optional<Admission> CheckLearnerLimit(const server::MemberTable& table, MemberId leaving) {
  std::vector<std::string> learners;
  for (const auto& [id, member] : table.members) {
    if (member.is_learner && id != leaving) learners.push_back(Describe(member));
  }
  if (static_cast<int64_t>(learners.size()) < table.max_learners) return std::nullopt;
  return Postpone(Reason::kLearnerLimit,
                  StrCat("--max-learners=", table.max_learners, " is reached by the learners [",
                         absl::StrJoin(learners, ", "), "]"));
}

// Returns true if no learner slot becomes free without an operator.
bool LearnerSlotsArePermanent(const server::MemberTable& table) {
  return std::ranges::count_if(table.members, [](const auto& entry) {
           return IsPermanentLearner(entry.second);
         }) >= table.max_learners;
}

// Waits if the voters and the learners that will be promoted fill --auto-join-size.
std::optional<Admission> CheckSize(const State& sender, const LeaderView& view) {
  if (!IsPromotable(sender.id) || HasPlaceForNewcomer(view)) return std::nullopt;
  // kClusterFull tells the sender that it is a spare, which needs a learner slot to take over.
  if (LearnerSlotsArePermanent(view.table)) return CheckLearnerLimit(view.table, MemberId(0));
  const size_t voters = VotersOf(view).size();
  std::string detail = StrCat("the cluster has ", voters, " voters");
  if (OpenPlaces(view) > 0) {
    detail += " and a learner for each open place";
  }
  return Postpone(Reason::kClusterFull,
                  StrCat(detail, ", and the leader has --auto-join-size=", view.size));
}

// A successor may skip the learner stage, because the cluster then has as many voters as before the
// removal, and does not need the successor for its quorum.
Admission Add(const Request& request, const LeaderView& view) {
  const State& sender = request.sender;
  const server::MemberInfo member{
      .id = sender.id, .name = sender.name, .peer_urls = sender.peer_urls};
  const std::optional<Admission> full = CheckSize(sender, view);
  const std::optional<Admission> wait = full ? full : CheckLearnerLimit(view.table, MemberId(0));
  if (!wait) return {.action = Admission::Action::kAdd, .member = member};
  if (const server::MemberInfo* const dead = FindDeadLearner(view)) {
    return {.action = Admission::Action::kRemoveDead, .member = *dead};
  }
  if (full || !view.table.removed.contains(request.former) || !IsPromotable(sender.id) ||
      !LearnerSlotsArePermanent(view.table)) {
    return *wait;
  }
  if (!KeepsQuorum(view, sender.id)) {
    return Postpone(Reason::kRefused, "too few of the other voters are healthy");
  }
  return {.action = Admission::Action::kAddVoter, .member = member};
}

// A member is removed only if --max-learners lets its successor in, or if a learner waits for its
// place. In a cluster above its size, the successor then waits like any newcomer.
std::optional<Admission> CheckSuccession(const LeaderView& view, const server::MemberInfo& former) {
  if (!former.is_learner && (LearnerSlotsArePermanent(view.table) ||
                             (view.size != 0 && FindSuccessor(view) != nullptr))) {
    return std::nullopt;
  }
  std::optional<Admission> wait = CheckLearnerLimit(view.table, former.id);
  const server::MemberInfo* const dead = FindDeadLearner(view);
  if (!wait || dead == nullptr) return wait;
  return Admission{.action = Admission::Action::kRemoveDead, .member = *dead};
}

Admission Replace(const Request& request, const LeaderView& view,
                  const server::MemberInfo& former) {
  const State& sender = request.sender;
  const bool damaged = sender.phase == Phase::kDamaged;
  // A member without client URLs has not published its name yet.
  const bool reuses_url = former.name != sender.name && !former.client_urls.empty();
  // Two members cannot have one URL, so a dead member must leave before its successor is added.
  if (reuses_url && (damaged || IsPermanentLearner(former) || !IsDead(view, former.id))) {
    const bool may_die = !damaged && !IsPermanentLearner(former) && view.dead_samples > 0;
    return Postpone(
        Reason::kRefused,
        StrCat("the peer URL belongs to ", Describe(former),
               may_die ? ", until it has been unreachable for --auto-join-replace-after" : ""));
  }
  if (!damaged && IsReservedFor(former, sender.peer_urls) && view.health.HasNoEntries(former.id)) {
    return {.action = Admission::Action::kAssign, .member = former};
  }
  // The sender records both facts before the removal erases them from the membership.
  if (request.former != former.id || IsPromotable(sender.id) == IsPermanentLearner(former)) {
    return Conclude(Verdict::Kind::kConfirmFormer, former);
  }
  if (!view.health.IsSilent(former.id)) {
    return Postpone(Reason::kFormerMemberActive,
                    StrCat(Describe(former), " has not been silent for ",
                           FollowerHealth::kSilentTimeouts, " election timeouts"));
  }
  if (const std::optional<Admission> first = CheckSuccession(view, former)) return *first;
  if (!former.is_learner && !KeepsQuorum(view, former.id)) {
    return Postpone(Reason::kRefused, "too few of the other voters are healthy");
  }
  return {.action = reuses_url ? Admission::Action::kRemoveDead : Admission::Action::kRemove,
          .member = former};
}

}  // namespace

Admission Admit(const Request& request, const LeaderView& view) {
  if (const std::optional<Admission> refusal = CheckSender(request, view)) return *refusal;
  const State& sender = request.sender;
  const bool damaged = sender.phase == Phase::kDamaged;
  if (view.table.members.contains(sender.id)) {
    return Postpone(Reason::kStarting, "this member has been added");
  }
  if (view.table.removed.contains(sender.id)) return Conclude(Verdict::Kind::kNotAMember);
  if (damaged && view.table.removed.contains(request.former)) {
    return Conclude(Verdict::Kind::kRemoved);
  }
  if (const server::MemberInfo* const former = FindFormer(sender, view.table)) {
    // A dead member with the same name at another URL is replaced like any other.
    const bool is_namesake = !damaged && !ShareUrl(former->peer_urls, sender.peer_urls) &&
                             !IsPermanentLearner(*former) && IsDead(view, former->id);
    if (!is_namesake) return Replace(request, view, *former);
  }
  if (damaged) return Conclude(Verdict::Kind::kNotAMember);
  return Add(request, view);
}

Status ReachesSender(const Request& request, const Responses& responses) {
  Status status = absl::UnavailableError("the member has no peer URL");
  for (const auto& [url, response] : responses) {
    if (!response.ok() && !absl::IsUnimplemented(response.status())) {
      if (!status.ok()) status = WithContext(response.status(), "the leader cannot reach " + url);
      continue;
    }
    if (!response.ok() || response->sender.id != request.sender.id ||
        response->sender.phase != request.sender.phase) {
      return absl::FailedPreconditionError(StrCat("the leader reaches another server at ", url));
    }
    status = absl::OkStatus();
  }
  return status;
}

std::optional<server::MemberInfo> NextPromotion(const LeaderView& view) {
  if (OpenPlaces(view) == 0) return std::nullopt;
  for (const auto& [id, member] : view.table.members) {
    // A learner publishes its name once it knows the leader and can propose.
    if (member.is_learner && IsPromotable(id) && !member.name.empty() && view.health.IsStable(id) &&
        view.health.PromotionObstacle(id).empty() && KeepsQuorum(view, id)) {
      return member;
    }
  }
  return std::nullopt;
}

}  // namespace kvorum::join
