#include "server/conditions.h"

namespace kvorum::server {

const char* ConditionName(ConditionType type) {
  switch (type) {
    case ConditionType::kDirectoryLost:
      return "directory_lost";
    case ConditionType::kDirectoryChanged:
      return "directory_changed";
    case ConditionType::kDiskStalled:
      return "disk_stalled";
    case ConditionType::kStateDiverged:
      return "state_diverged";
    case ConditionType::kEntriesLost:
      return "entries_lost";
    case ConditionType::kDuplicateMember:
      return "duplicate_member";
    case ConditionType::kAuditFailing:
      return "audit_failing";
    case ConditionType::kMemoryLimit:
      return "memory_limit";
    case ConditionType::kDiskFailing:
      return "disk_failing";
    case ConditionType::kPeerUnreachable:
      return "peer_unreachable";
    case ConditionType::kSnapshotFailing:
      return "snapshot_failing";
    case ConditionType::kPeerRequestsFailing:
      return "peer_requests_failing";
    case ConditionType::kPeerUrlOutdated:
      return "peer_url_outdated";
    case ConditionType::kMemberSlow:
      return "member_slow";
    case ConditionType::kSettingIneffective:
      return "setting_ineffective";
    case ConditionType::kUpgradeUnguarded:
      return "upgrade_unguarded";
    case ConditionType::kSnapDbStale:
      return "snap_db_stale";
    case ConditionType::kTlsReloadFailing:
      return "tls_reload_failing";
    case ConditionType::kCrlUnusable:
      return "crl_unusable";
  }
  return "";
}

// The compiler checks that ConditionName covers every type, which it cannot do for a list.
std::vector<ConditionType> ConditionTypes() {
  std::vector<ConditionType> types;
  for (int i = 0; *ConditionName(ConditionType{i}) != '\0'; ++i) types.push_back(ConditionType{i});
  return types;
}

bool HasOwnMetric(ConditionType type) {
  return type == ConditionType::kPeerUnreachable || type == ConditionType::kSettingIneffective ||
         type == ConditionType::kUpgradeUnguarded || type == ConditionType::kTlsReloadFailing ||
         type == ConditionType::kCrlUnusable;
}

void Conditions::Raise(Condition condition) {
  const auto key = std::pair(condition.type, condition.subject);
  absl::MutexLock lock(&mutex_);
  active_.insert_or_assign(key, std::move(condition));
}

void Conditions::Clear(ConditionType type, const std::string& subject) {
  absl::MutexLock lock(&mutex_);
  active_.erase({type, subject});
}

bool Conditions::Has(ConditionType type, const std::string& subject) const {
  absl::MutexLock lock(&mutex_);
  return active_.contains({type, subject});
}

bool Conditions::HasAny(ConditionType type) const {
  absl::MutexLock lock(&mutex_);
  const auto first = active_.lower_bound({type, ""});
  return first != active_.end() && first->first.first == type;
}

std::vector<Condition> Conditions::Active() const {
  absl::MutexLock lock(&mutex_);
  std::vector<Condition> conditions;
  conditions.reserve(active_.size());
  for (const auto& [key, condition] : active_) conditions.push_back(condition);
  return conditions;
}

}  // namespace kvorum::server
