#include "cmd/kvorumctl/status/stop_check.h"

#include <absl/strings/ascii.h>
#include <absl/strings/strip.h>

#include <algorithm>

#include "base/go/urls.h"
#include "base/net/ip_address.h"
#include "base/strings.h"
#include "features/health/diagnosis.h"

namespace kvorum::ctl {
namespace {

using health::ClusterView;
using health::Member;

// The diagnosis reports a member's broken links only after this time.
constexpr int64_t kStopUptimeMillisecondsMin = 10'000;

// The findings that make a member unfit to be relied on. NOSPACE and the memory limit are not among
// them, because Raft still commits, and their remedy can be a rolling restart.
constexpr std::string_view kStopObstacles[] = {
    "alarm-corrupt",     "different-cluster",  "directory-changed", "directory-lost",
    "disk-failing",      "disk-full",          "disk-stalled",      "duplicate-member",
    "entries-lost",      "inodes-exhausted",   "link-down",         "member-error",
    "member-incomplete", "member-isolated",    "member-lagging",    "member-not-serving",
    "member-relayed",    "member-unreachable", "member-unstarted",  "no-quorum",
    "state-diverged"};

std::string CanonicalHost(const std::string& host) {
  return CanonicalIp(std::string(absl::StripSuffix(absl::StripPrefix(host, "["), "]")))
      .value_or(absl::AsciiStrToLower(host));
}

StatusOr<const Member*> FindMemberToStop(const ClusterView& view, const std::string& wanted) {
  const auto is_at_host = [&](const std::string& text) {
    const StatusOr<Url> url = ParseUrl(text);
    return url.ok() && CanonicalHost(url->hostname()) == CanonicalHost(wanted);
  };
  std::vector<const Member*> found;
  for (const Member& member : view.members) {
    if (member.name == wanted || HexId(member.id) == wanted ||
        std::ranges::any_of(member.peer_urls, is_at_host) ||
        std::ranges::any_of(member.client_urls, is_at_host)) {
      found.push_back(&member);
    }
  }
  if (found.size() == 1) return found.front();
  return absl::NotFoundError(StrCat(found.empty() ? "no member has" : "several members have",
                                    " that name, ID or host; pass an ID from `kvorumctl status`"));
}

bool IsServing(const Member& member) {
  return member.state && member.state->leader != MemberId() && member.state->read_error.empty();
}

// A member that this host cannot reach may still vote, even if it refuses connections, as behind a
// firewall. Its stop is therefore harmless only if the others are a quorum.
bool IsHarmlessOutage(const ClusterView& view, const Member& target, int64_t voters) {
  const health::Role role = RoleOf(target);
  if (role != health::Role::kUnreachable && role != health::Role::kUnstarted) return false;
  const int64_t serving = std::ranges::count_if(
      view.members, [](const Member& member) { return !member.is_learner && IsServing(member); });
  return serving > voters / 2;
}

// Requires all other members, not only a quorum, so that a loop stops at the first broken host.
Status CheckOtherMembers(const ClusterView& view, const Member& target) {
  std::string obstacles;
  for (const health::Finding& finding : Diagnose(view)) {
    if (!std::ranges::contains(kStopObstacles, finding.code)) continue;
    if (finding.code == "member-relayed" && finding.severity == health::Severity::kNotice) continue;
    const bool stops_with_target = std::ranges::contains(finding.members, target.id) &&
                                   (finding.members.size() == 1 || finding.code == "link-down");
    if (!stops_with_target) StrAppend(&obstacles, obstacles.empty() ? "" : " ", finding.summary);
  }
  if (!obstacles.empty()) return absl::UnavailableError(obstacles);
  for (const Member& member : view.members) {
    if (member.id == target.id) continue;
    if (!IsServing(member)) {
      return absl::UnavailableError(StrCat("Member ", NameOf(member), " does not serve requests."));
    }
    if (member.state->uptime_milliseconds.value_or(INT64_MAX) < kStopUptimeMillisecondsMin) {
      return absl::UnavailableError(StrCat("Member ", NameOf(member), " has just started."));
    }
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<const Member*> CheckMayStop(const ClusterView& view, const std::string& wanted,
                                     bool allow_downtime) {
  if (view.members.empty()) return absl::UnavailableError("No endpoint has a leader.");
  if (!view.list_error.empty()) {
    return absl::UnavailableError(StrCat("The members are unknown: ", view.list_error, "."));
  }
  ASSIGN_OR_RETURN(const Member* const target, FindMemberToStop(view, wanted));
  const int64_t voters = std::ranges::count(view.members, false, &Member::is_learner);
  if (target->is_learner || IsHarmlessOutage(view, *target, voters)) return target;
  if (voters > 2 || allow_downtime) {
    RETURN_IF_ERROR(CheckOtherMembers(view, *target));
    return target;
  }
  const bool may_grow = std::ranges::any_of(view.members, [](const Member& member) {
    return member.is_learner ||
           (member.state && member.state->replacement && member.state->replacement->size > 2);
  });
  return Status(may_grow ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
                StrCat("The cluster has only ", voters == 1 ? "one voter" : "two voters",
                       ", so it has no quorum during the stop. Add or promote members until there "
                       "are three voters, or pass --allow-downtime."));
}

}  // namespace kvorum::ctl
