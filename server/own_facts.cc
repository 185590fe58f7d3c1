#include "server/own_facts.h"

#include <algorithm>

namespace kvorum::server {
namespace {

bool IsStalled(const OwnFacts& facts) {
  return facts.blocked && (facts.wal_stalled || facts.backend_stalled);
}

bool IsOwnFault(const Condition& condition, MemberId self) {
  using Type = ConditionType;
  if (condition.type == Type::kStateDiverged || condition.type == Type::kDuplicateMember) {
    return std::ranges::find(condition.members, self) != condition.members.end();
  }
  if (condition.type == Type::kDiskFailing) return condition.subject != kNoAccessSubject;
  return condition.type == Type::kDirectoryLost || condition.type == Type::kDiskStalled;
}

}  // namespace

Error QuarantineRefusal(const OwnFacts& facts) {
  if (facts.rejected) return Error::kEmptyBootstrap;
  return facts.outvoted ? Error::kOutvoted : Error::kOk;
}

// All disks often fill together, and a member may reclaim space within moments. A request therefore
// waits unless another member would serve it.
Error WaitRefusal(const OwnFacts& facts) {
  if (facts.removed) return Error::kStopped;
  if (const Error refusal = QuarantineRefusal(facts); refusal != Error::kOk) return refusal;
  if (IsStalled(facts)) return Error::kDiskStalled;
  if (!facts.blocked || !facts.others_serve) return Error::kOk;
  if (facts.fenced) return Error::kStopped;
  return facts.disk_full ? Error::kDiskExhausted : Error::kOk;
}

// A cleanup takes effect on the other members, even if this one cannot apply it. On a full disk
// without them, the WAL needs the remaining space.
Error WriteRefusal(const OwnFacts& facts, bool is_cleanup) {
  if (facts.removed) return Error::kStopped;
  const Error quarantine = QuarantineRefusal(facts);
  if (quarantine != Error::kOk && !is_cleanup) return quarantine;
  if (IsStalled(facts) && !is_cleanup) return Error::kDiskStalled;
  if (facts.disk_full && !(is_cleanup && facts.others_serve)) return Error::kNoSpace;
  return Error::kOk;
}

bool RefusesDiskReads(const OwnFacts& facts) { return IsStalled(facts) && facts.data_stalled; }

// A removed member does not report kNoLeader, after which clientv3 would not resume its watches.
Error SheddingReason(const OwnFacts& facts) {
  if (facts.removed) return Error::kRemoved;
  if (const Error refusal = QuarantineRefusal(facts); refusal != Error::kOk) return refusal;
  if (!facts.others_serve) return Error::kOk;
  if (const Error refusal = WaitRefusal(facts); refusal != Error::kOk) return refusal;
  if (facts.fenced) return Error::kStopped;
  if (facts.blocked) return Error::kTimeoutWaitAppliedIndex;
  return facts.disk_full || facts.space_low ? Error::kNoSpace : Error::kOk;
}

std::string ReportedFault(const OwnFacts& facts, const OwnHealth& health) {
  for (const Condition& condition : health.conditions) {
    if (IsOwnFault(condition, health.self)) return ConditionName(condition.type);
  }
  if (health.corrupt) return "corrupt";
  if (facts.disk_full || facts.space_low) return "disk_full";
  return !health.ready || facts.fenced || facts.removed ? "not_ready" : "";
}

}  // namespace kvorum::server
