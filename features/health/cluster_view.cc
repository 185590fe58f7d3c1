#include "features/health/cluster_view.h"

#include <algorithm>
#include <string_view>
#include <tuple>

#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::health {
namespace {

constexpr size_t kNameBytesMax = 64;

}  // namespace

Role RoleOf(const Member& member) {
  if (!member.state) {
    // A member publishes its name and client URLs when it first starts.
    if (member.name.empty() && member.client_urls.empty()) return Role::kUnstarted;
    if (std::ranges::any_of(member.failures, &Failure::running)) return Role::kRunning;
    const Refusal* const refusal = FindRefusal(member.failures);
    if (refusal != nullptr && refusal->is_serving) return Role::kRunning;
    const bool responded = std::ranges::any_of(member.failures, &Failure::leaderless);
    return responded ? Role::kLeaderless : Role::kUnreachable;
  }
  if (member.state->leader == MemberId()) return Role::kLeaderless;
  if (member.is_learner) return Role::kLearner;
  return member.state->leader == member.id ? Role::kLeader : Role::kFollower;
}

const char* RoleName(Role role) {
  switch (role) {
    case Role::kLeader:
      return "leader";
    case Role::kFollower:
      return "follower";
    case Role::kLearner:
      return "learner";
    case Role::kLeaderless:
      return "leaderless";
    case Role::kRunning:
      return "running";
    case Role::kUnreachable:
      return "unreachable";
    case Role::kUnstarted:
      return "unstarted";
  }
  return "";
}

std::vector<std::string> AlarmsOf(const Member& member, const ClusterView& view) {
  std::vector<std::string> types;
  for (const Alarm& alarm : view.alarms) {
    if (alarm.member == member.id) types.push_back(alarm.type);
  }
  return types;
}

std::string NameOf(const Member& member) {
  const std::string_view name = member.name;
  if (name.empty()) return HexId(member.id);
  if (name.size() <= kNameBytesMax) return member.name;
  size_t size = 0;
  while (size < kNameBytesMax) size += DecodeRune(name.substr(size)).bytes;
  return StrCat(name.substr(0, size), "...");
}

std::string ProgramOf(const MemberState& state) {
  switch (state.program) {
    case Program::kEtcd:
      return StrCat("etcd ", state.etcd_version);
    case Program::kKvorum:
      return StrCat("kvorum ", state.kvorum_version);
    case Program::kUnknown:
      break;
  }
  return state.etcd_version;
}

std::optional<uint32_t> PriorityOf(const Member& member) {
  if (!member.state || member.state->program == Program::kUnknown) return std::nullopt;
  return member.state->leader_priority;
}

bool HasDiskFault(const Member& member) {
  return member.state && std::ranges::any_of(member.state->conditions, [](const Condition& c) {
           return c.type == "disk_stalled" || c.type == "directory_lost";
         });
}

uint64_t LagOf(const MemberState& state, const ClusterView& view) {
  return view.committed > state.applied ? view.committed - state.applied : 0;
}

std::optional<uint64_t> FreeDiskOf(const MemberState& state) {
  std::optional<uint64_t> least;
  for (const auto& [part, bytes] : state.disk_free_bytes) {
    least = std::min(least.value_or(bytes), bytes);
  }
  return least;
}

bool IsRetiredCa(const Certificate& certificate, const MemberState& state, int64_t now) {
  if (!certificate.is_ca || certificate.not_after > now) return false;
  return std::ranges::any_of(state.certificates, [&](const Certificate& other) {
    return other.flag == certificate.flag && other.not_before <= now && now < other.not_after;
  });
}

std::optional<int64_t> FirstExpiryOf(const MemberState& state, int64_t now) {
  std::optional<int64_t> first;
  for (const Certificate& certificate : state.certificates) {
    if (IsRetiredCa(certificate, state, now)) continue;
    first = std::min(first.value_or(certificate.not_after), certificate.not_after);
  }
  return first;
}

// A member that has no leader or is far behind does not know of the latest writes. Of the others,
// one that uploads has current figures, and one write needs only one successful upload. A member
// that has not found its timeline knows of no upload, and a restart may have reset its age. Among
// such members, the highest age is therefore the best.
const Member* BackupReporterOf(const ClusterView& view) {
  const auto rank = [&view](const MemberState& state) {
    const bool outdated = state.leader == MemberId() || LagOf(state, view) > kLagEntriesMax;
    const bool lacks_timeline = state.backup->timeline.empty();
    const int64_t age = state.backup->age_milliseconds;
    return std::tuple(outdated, !state.backup->uploading, lacks_timeline,
                      lacks_timeline ? -age : age);
  };
  const Member* best = nullptr;
  for (const Member& member : view.members) {
    if (!member.state || !member.state->backup) continue;
    if (best == nullptr || rank(*member.state) < rank(*best->state)) best = &member;
  }
  return best;
}

BackupState ClusterBackupOf(const ClusterView& view, const Member& reporter) {
  BackupState backup = *reporter.state->backup;
  for (const Member& member : view.members) {
    if (backup.last_drill || !member.state || !member.state->backup) continue;
    const BackupState& other = *member.state->backup;
    if (other.timeline != backup.timeline) continue;
    backup.last_drill = other.last_drill;
    backup.last_verified_drill = other.last_verified_drill;
  }
  return backup;
}

}  // namespace kvorum::health
