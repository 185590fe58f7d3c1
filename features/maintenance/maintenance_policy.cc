#include "features/maintenance/maintenance_policy.h"

#include <algorithm>

namespace kvorum::maintenance {
namespace {

// Thresholds, in percent of the quota.
constexpr int kCompactEarlyPercent = 70;
constexpr int kNearQuotaPercent = 80;
// The remainder is the room for writes between two alarms, which keeps the alarm from flapping.
constexpr int kSafePercent = 90;
// The least that is worth a defragmentation near the quota, or another early compaction.
constexpr int kWorthwhilePercent = 5;
// A routine defragmentation must free this much of the quota, or kRoutineUnusedBytes.
constexpr int kRoutineUnusedPercent = 10;
constexpr int64_t kRoutineUnusedBytes = 32 << 20;

constexpr Duration kUrgentActionPause = std::chrono::milliseconds(100);
constexpr Duration kRoutineDefragmentPause = std::chrono::seconds(5);
// Routine defragmentation takes at most about 5 % of the time.
constexpr int kRoutinePauseFactor = 20;
constexpr Duration kFirstActionBackoff = std::chrono::seconds(1);
constexpr Duration kMaxActionBackoff = std::chrono::minutes(1);

// An unlimited quota has no threshold that a size can reach.
int64_t PercentOfQuota(int64_t quota_bytes, int percent) {
  return quota_bytes < 0 ? INT64_MAX : quota_bytes / 100 * percent;
}

bool SafelyBelowQuota(int64_t bytes, int64_t quota_bytes) {
  return bytes <= PercentOfQuota(quota_bytes, kSafePercent);
}

std::optional<DefragmentPolicy::Reason> ReasonToDefragment(const SpaceState& space) {
  using Reason = DefragmentPolicy::Reason;
  const int64_t quota = space.quota_bytes;
  const int64_t unused = space.size_bytes - space.in_use_bytes;
  if (space.alarm && !SafelyBelowQuota(space.size_bytes, quota) &&
      SafelyBelowQuota(space.in_use_bytes, quota)) {
    return Reason::kAlarm;
  }
  if (space.size_bytes >= PercentOfQuota(quota, kNearQuotaPercent) &&
      unused > PercentOfQuota(quota, kWorthwhilePercent)) {
    return Reason::kNearQuota;
  }
  // The volume may be smaller than the quota, so the current size takes the quota's place.
  if (space.disk_full && unused > PercentOfQuota(space.size_bytes, kWorthwhilePercent)) {
    return Reason::kDiskFull;
  }
  if (unused >= space.in_use_bytes &&
      unused >= std::min(kRoutineUnusedBytes, PercentOfQuota(quota, kRoutineUnusedPercent))) {
    return Reason::kUnusedSpace;
  }
  return std::nullopt;
}

DisarmVerdict::Kind ObstacleToDisarm(const MemberSpace& member, Index alarm_index) {
  using Kind = DisarmVerdict::Kind;
  if (member.response.error == server::Error::kUnimplemented) return Kind::kUnsupported;
  if (member.response.error != server::Error::kOk) return Kind::kUnreachable;
  const server::peer::SpaceReport& report = member.response.value;
  if (report.applied < alarm_index) return Kind::kLagging;
  if (!SafelyBelowQuota(report.in_use_bytes, report.quota_bytes)) return Kind::kFull;
  if (!SafelyBelowQuota(report.size_bytes, report.quota_bytes)) return Kind::kFragmented;
  return Kind::kClear;
}

}  // namespace

std::optional<DefragmentPolicy::Reason> DefragmentPolicy::Decide(const SpaceState& space,
                                                                 size_t rank, TimePoint now) {
  const std::optional<Reason> reason = ReasonToDefragment(space);
  if (!reason) {
    fragmented_since_.reset();
    return std::nullopt;
  }
  if (now < urgent_from_) return std::nullopt;
  if (reason != Reason::kUnusedSpace) return reason;
  if (now < routine_from_) return std::nullopt;
  if (!fragmented_since_) fragmented_since_ = now;
  const Duration turn = std::max(kRoutineDefragmentPause, last_took_);
  return now - *fragmented_since_ >= static_cast<int>(rank) * turn ? reason : std::nullopt;
}

void DefragmentPolicy::OnFinished(bool ok, Duration took, TimePoint now) {
  fragmented_since_.reset();
  if (!ok) {
    urgent_from_ = now + backoff_.Next({.min = kFirstActionBackoff, .max = kMaxActionBackoff});
    return;
  }
  backoff_.Reset();
  last_took_ = took;
  urgent_from_ = now + kUrgentActionPause;
  routine_from_ = now + std::max(kRoutineDefragmentPause, kRoutinePauseFactor * took);
}

bool EarlyCompactionPolicy::Decide(const SpaceState& space, TimePoint now) {
  lowest_in_use_bytes_ = std::min(lowest_in_use_bytes_, space.in_use_bytes);
  if (now < allowed_from_) return false;
  // The alarm may be that of a member with a smaller quota.
  if (space.alarm || space.disk_full) return true;
  return space.in_use_bytes >= PercentOfQuota(space.quota_bytes, kCompactEarlyPercent) &&
         space.in_use_bytes - lowest_in_use_bytes_ >
             PercentOfQuota(space.quota_bytes, kWorthwhilePercent);
}

void EarlyCompactionPolicy::OnFinished(bool ok, int64_t in_use_bytes, TimePoint now) {
  if (ok) lowest_in_use_bytes_ = in_use_bytes;
  allowed_from_ = now + (ok ? kUrgentActionPause : kFirstActionBackoff);
}

DisarmVerdict DecideDisarm(const std::vector<MemberSpace>& members, Index alarm_index) {
  DisarmVerdict verdict;
  for (const MemberSpace& member : members) {
    const DisarmVerdict::Kind kind = ObstacleToDisarm(member, alarm_index);
    const bool first_with_flag = verdict.kind == DisarmVerdict::Kind::kClear &&
                                 !verdict.member.response.value.reclaims_space &&
                                 member.response.value.reclaims_space;
    if (kind > verdict.kind || first_with_flag) verdict = {.kind = kind, .member = member};
  }
  return verdict;
}

}  // namespace kvorum::maintenance
